// The router: every remote call of a node goes through it. The routing core decides; this actor translates.
//
// It lives on the event loop and owns the outgoing links (connection_pool.hpp), so choosing a replica,
// writing the request, reading the answer and scoring it are one thread and no hop. Calls come in batches
// through its port, and leave in batches: one write a link.
#pragma once

#include <atomic>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/detail/router/outgoing_call.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/wire/features.hpp>

#include "net/timer.hpp"
#include "router/channel_impl.hpp"
#include "router/connection_pool.hpp"
#include "router/core/router_core.hpp"
#include "router/node_change.hpp"
#include "router/open_streams.hpp"
#include "router/timer_queue.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/rate_limited_logger.hpp"

namespace troupe::router {

class router_actor final : public runtime::pinned_actor,
                           private connection_pool::listener,
                           private connection_pool::attempt_owner {
 public:
  router_actor(caf::actor_config& config, caf::execution_unit* where, const runtime::node_context& shared,
               const router::options& options, std::shared_ptr<channel_impl> port);
  ~router_actor() override;

  // From any thread: each happens in a later turn.

  /// Where requests to this very node go. Once, before the first call.
  void serve_locally(std::shared_ptr<runtime::inbox<wire::frame>> requests);
  void nodes_changed(std::vector<node_change> changes);
  /// How often that was said. Told at once.
  std::uint64_t times_changed() const { return times_changed_; }
  /// Who was heard on a link is told to `heard`, a few times a second, on the event loop's thread. Once.
  void report_life(std::function<void(std::vector<identity>)> heard);

  // Seeing and steering (router_steering.cpp).

  struct service_view {
    balancing::explanation replicas;
    method_id method;  // that the replicas are explained for
    std::vector<router::router_core::method_times> times;
  };
  /// Without `method`: for the first one that was measured. `key`: of its parameters. Errors: not_found.
  void explain(std::string service, std::optional<method_id> method, std::optional<std::uint64_t> key,
               std::string declared, std::function<void(result<service_view>)> take);
  /// A call of this node's, by its name (troupe/base/ids.hpp). Errors: invalid_argument; not_found, also for
  /// one that was not kept.
  void find_call(std::string name, std::function<void(result<router::recent_call>)> take);
  /// Copies of those calls that `choose` finds, on the event loop's thread.
  using choice_of_calls = std::function<std::vector<const router::recent_call*>(const router::recent_calls&)>;
  void recall(choice_of_calls choose, std::function<void(std::vector<router::recent_call>)> take);
  /// As recent_calls::open.
  void open_tap(router::tap wanted);
  /// What to do about a service that nobody has spoken of yet. Whoever may make up names is refused, as each
  /// stays for good.
  enum class unknown : bool { refused, taken };
  void set_options(std::string service, router::service_options how, unknown names,
                   std::function<void(result<void>)> applied);
  /// Before the node has calls: what sees each of them when it has ended, on the event loop's thread.
  void tell_after(std::function<void(outgoing_call&)> after) { after_ = std::move(after); }
  /// Takes back what was ordered for it. Errors: not_found.
  void restore(std::string service, std::function<void(result<void>)> applied);
  /// The policy lives, and ends, on the event loop's thread.
  void use_policy(std::string service, std::unique_ptr<balancing::policy> own,
                  std::function<void(result<void>)> applied);

  struct report {
    std::vector<runtime::connection_stats> links;
    runtime::counters counted;
  };
  void inspect(std::function<void(report)> take);
  /// What became of the calls of each service since the start.
  void account(std::function<void(std::vector<router::service_account>)> take);
  /// Fails every call, closes every link, and ends this actor.
  void stop(std::function<void()> ended);

 protected:
  void begin() override;
  void turn() override;

 private:
  // Called by the connection pool (router_events.cpp).
  void on_node_change(const router::node_view& now_known, time_point now) override;
  void on_link_up(node_id to, wire::feature_set agreed, time_point now) override;
  void on_link_down(node_id to, const std::string& why, time_point now) override;
  void on_congestion(node_id to, net::connection::owner::congestion what, time_point now) override;
  void on_heard(node_id from, time_point now) override { core_.heard_from(from, now); }
  result<void> on_reply(node_id from, wire::message_ptr reply, time_point now) override;
  result<void> on_stream(node_id from, wire::message_ptr what) override {
    return streams_.take(from, std::move(what));
  }
  bool on_partial_message(node_id from, attempt_id attempt, std::size_t bytes, time_point now) override;
  void on_load(node_id from, const wire::load_answer& said, time_point now) override;
  void on_silence(node_id from, time_point now) override {
    core_.fell_silent(from, now, actions_);
    silent_.push_back(from);
  }
  void on_batch_end(time_point) override { arm(); }
  std::vector<attempt_id> attempts_on(node_id node) const override;
  bool is_in_flight(attempt_id attempt, node_id node) const override;
  void on_link_replaced(const std::set<attempt_id>& attempts, duration time_left, time_point now) override;
  void on_attempts_lost(node_id node, const std::set<attempt_id>& attempts, const std::string& why,
                        time_point now) override;

  void begin_call(call_ptr call, time_point now);
  void read_local(wire::frame answer, time_point now);
  void run_actions();
  // What they are to do by value: the list of it may grow meanwhile.
  void perform(router::send_attempt what, time_point now);
  void stamp(outgoing_call& call, const router::send_attempt& what, wire::feature_set spoken,
             time_point now) const;
  void perform(router::cancel_attempt what);
  void perform(router::probe what);
  /// A short frame, which nobody misses where there is no link.
  void send_control_frame(node_id to, attempt_id attempt, capnp::MessageBuilder& what);
  /// A call that goes on with a stream.
  void resume_stream(call_ptr call, duration wait);
  void perform(router::finish& what, time_point now);
  void complete_call(call_ptr call);
  call_error failure_of(outgoing_call& call, router::finish& what, time_point now);
  void on_timer();
  void arm();

  const runtime::node_context& shared_;
  net::event_loop& loop_;
  std::shared_ptr<channel_impl> channel_;
  runtime::rate_limited_logger error_log_;
  router::router_core core_;
  std::unique_ptr<net::timer> timer_;
  std::shared_ptr<runtime::inbox<wire::frame>> local_requests_;
  connection_pool connections_;
  open_streams streams_;
  std::vector<node_id> silent_;  // since when is known, but not to their streams yet

  std::vector<call_ptr> calls_;  // by the core's slot
  router::actions actions_;
  std::size_t performed_ = 0;
  std::size_t finished_ = 0;
  std::atomic<std::uint64_t> times_changed_{0};
  std::uint64_t traces_ = 0;  // that calls have begun here
  bool running_actions_ = false;
  /// Being read: the winner's, if it wins.
  struct reply_at_hand {
    wire::message_ptr message;
    capnp::AnyPointer::Reader results;  // in it
    std::optional<error> problem;       // what it says, where its handler failed
    rpc::retry_advice advice = rpc::retry_advice::may_retry;
    node_id from;
    std::uint32_t opens = 0;  // a stream, with so much credit
  };
  reply_at_hand answer_;
  std::vector<channel_impl::item> taken_;
  timer_queue later_;
  std::function<void(outgoing_call&)> after_;
};

}  // namespace troupe::router
