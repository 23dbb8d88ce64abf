// The router actor, through which outgoing calls pass. Each event loop has one. `router_core` makes the
// routing decisions without doing any I/O; this actor feeds it events and performs the resulting actions.
//
// The actor runs on its loop and owns that loop's outbound connections. Picking a replica, writing the
// request, reading the response and updating the statistics therefore all happen on one thread. Calls arrive
// in batches through the channel, and each batch is sent with one write per connection.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <troupe/balancing/explanation.hpp>
#include <troupe/ids.hpp>

#include "net/timer.hpp"
#include "router/calls/router_core.hpp"
#include "router/channel_impl.hpp"
#include "router/open_actor_calls.hpp"
#include "router/open_streams.hpp"
#include "router/outgoing_call.hpp"
#include "router/peer_connections.hpp"
#include "runtime/clock.hpp"
#include "runtime/connection_stats.hpp"
#include "runtime/node_context.hpp"
#include "runtime/pinned_actor.hpp"
#include "runtime/rate_limited_logger.hpp"
#include "wire/message.hpp"

namespace troupe::router {

namespace messages {
struct explain;
}

class router_actor final : public runtime::pinned_actor, private peer_connections::listener {
 public:
  router_actor(const runtime::node_context& context, net::event_loop& loop, const router::options& options,
               std::shared_ptr<channel_impl> call_channel, retry::budget_factory make_budget);

  /// Calls to this node's own services bypass the network through `requests`. `on_peers_alive` periodically
  /// receives the peers that have recently sent data. Call it before starting the actor.
  void attach_to_node(std::shared_ptr<runtime::inbox<wire::frame>> requests,
                      std::function<void(std::vector<identity>)> on_peers_alive);
  /// Also makes the router read the traffic policies from its channel, if they have changed. Thread-safe.
  void update_nodes(std::vector<node_change> changes);
  std::size_t loop_index() const { return loop_.index(); }

  struct service_view {
    balancing::explanation replicas;
    method_id method;  // the method for which `replicas` was computed
    std::vector<method_latency> times;
  };
  /// Selects the recent calls that `list_calls` copies. Runs on the event loop.
  using call_selector = std::function<std::vector<const recent_call*>(const recent_calls&)>;
  struct stats_snapshot {
    std::vector<service_snapshot> services;
    std::vector<runtime::connection_stats> connections;
    runtime::counters counters;
  };

 protected:
  caf::behavior make_behavior(caf::event_based_actor& self) override;
  void begin() override;
  void run_batch() override;

 private:
  // Called by the connection pool.
  void on_node_change(const node_view& view, time_point now) override;
  void on_connection_up(node_id node, time_point now) override;
  void on_connection_down(node_id node, const std::string& reason, time_point now) override;
  void on_congestion(node_id node, net::connection::owner::congestion state, time_point now) override;
  void on_activity(node_id node, time_point now) override { core_.on_frame_received(node, now); }
  result<void> on_response(node_id node, wire::message_ptr response, time_point now) override;
  result<void> on_stream_message(node_id node, wire::message_ptr message) override {
    return streams_.on_message(node, std::move(message));
  }
  bool on_partial_message(node_id node, attempt_id attempt, std::size_t bytes, time_point now) override;
  void on_load_response(node_id node, const wire::load_response& response, time_point now) override;
  void on_keepalive_ping(node_id node, time_point now) override { core_.on_keepalive_ping(node, now); }
  void on_pong(node_id node, time_point now) override { core_.on_pong(node, now); }
  void on_unresponsive(node_id node, time_point now) override {
    core_.on_keepalive_timeout(node, now, actions_);
    unresponsive_nodes_.push_back(node);
  }
  /// Arms the timer, and updates this router's part of `channel_impl::open_stream_count`.
  void on_batch_end() override;
  std::size_t count_equal_peers(node_id node) const override {
    return streams_.has_streams_on(node) ? 1 : core_.peers().count_equal_peers(node);
  }
  std::vector<attempt_id> attempts_on(node_id node) const override;
  bool is_in_flight(attempt_id attempt, node_id node) const override;
  void on_connection_replaced(node_id node, const std::set<attempt_id>& attempts, duration time_left,
                              time_point now) override;
  void on_attempts_stranded(node_id node, const std::set<attempt_id>& attempts, time_point now) override;
  void on_attempts_lost(node_id node, const std::set<attempt_id>& attempts, const std::string& reason,
                        time_point now) override;

  void start_call(call_ptr call, time_point now);
  void start_broadcast(const call_ptr& broadcast, time_point now);
  void cancel_call(outgoing_call& call, time_point now);
  void on_local_frame(wire::frame frame, time_point now);
  void run_actions();
  // Performing an action can append to `actions_`, which invalidates references to it.
  void perform(send_attempt command);
  void stamp_request(outgoing_call& call, const send_attempt& command, time_point now) const;
  void perform(cancel_attempt command);
  void perform(probe command);
  void perform(ping command) { connections_.ping(command.to, core_.now()); }
  void perform(dial command) { connections_.dial(command.to, core_.now()); }
  void perform(disconnect command);
  void perform(router::finish&& command);
  /// Sends a small frame on the connection that carries `attempt`. Drops the frame if there is no connection.
  void send_control_frame(node_id node, attempt_id attempt, const wire::outgoing_message& message);
  /// Runs `work` on this actor at `due`, unless the actor has stopped by then.
  void run_at(time_point due, std::function<void()> work);
  open_streams::router_hooks make_stream_hooks();
  /// Starts a call that resumes a stream, after `delay`.
  void resume_stream(call_ptr call, duration delay);
  /// Calls `callback` with the current time once `attempt` is an open stream on `node`, which may be at once.
  /// Drops `callback` if the attempt ends without opening a stream.
  void when_stream_is_open(attempt_id attempt, node_id node, time_point now,
                           const std::function<void(time_point)>& callback);
  /// REQUIRES: the attempt's call has not been completed.
  const call_ptr& call_of(attempt_id attempt) const {
    return calls_[router_core::slot_of(router_core::call_of(attempt))];
  }
  /// Removes a call that the core has finished from `calls_`.
  call_ptr take_call(call_id id);
  void fail_call(call_ptr call, call_error failure, rpc::response_metadata metadata = {});
  void complete_call(call_ptr call);
  void deliver_to_caller(call_ptr call);
  call_error build_call_error(const outgoing_call& call, error cause, rpc::retry_advice advice);
  void apply_node_changes();
  void on_timer();
  void stop();
  stats_snapshot stats() const;
  result<service_view> explain(const messages::explain& request);

  const runtime::node_context& node_context_;
  net::event_loop& loop_;
  const std::uint64_t seed_;
  std::shared_ptr<channel_impl> channel_;
  runtime::inbox<channel_impl::item>& inbox_;
  runtime::rate_limited_logger error_log_;
  router_core core_;
  std::unique_ptr<net::timer> timer_;
  std::shared_ptr<runtime::inbox<wire::frame>> local_requests_;
  peer_connections connections_;
  open_streams streams_;
  std::size_t published_stream_count_ = 0;
  runtime::inbox<node_change> node_changes_;
  std::uint64_t policies_version_ = 0;       // see `policy_directory::version`
  std::vector<node_id> unresponsive_nodes_;  // nodes whose streams have yet to be moved elsewhere

  std::vector<call_ptr> calls_;  // the calls in flight, indexed by `router_core::slot_of(id)`
  open_actor_calls open_actor_calls_;
  /// See `wire::deduplication::router`.
  const std::uint64_t router_id_ = seed_ ^ runtime::wall_micros();
  actions actions_;
  std::uint64_t wall_seconds_ = runtime::wall_seconds();  // as of the latest batch of calls
  std::uint64_t random_counter_ = 0;  // hashed to generate trace ids and random load-shedding priorities
  bool running_actions_ = false;
  std::shared_ptr<void> running_token_ = std::make_shared<int>();  // null after `stop`; see `run_at`
  std::vector<channel_impl::item> inbox_batch_;
};

}  // namespace troupe::router
