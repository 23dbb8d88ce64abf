// One request on its way through this node: the frame it came in, the reply being built, and the times
// that the load report is made of.
//
// It is owned by exactly one place at a time: the server's read path, the service's turn queue, the
// handler's task, and the server's outbox again. Wherever it is dropped on the way, it goes back to the
// server, which answers: no call is ever left without an answer.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/message.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/detail/rpc/load_report.hpp>
#include <troupe/detail/runtime/run_queue.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/call.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/detail/wire/pool_allocator.hpp>
#include <troupe/rpc/criticality.hpp>
#include <troupe/rpc/idempotency.hpp>

#include "admission/admission_controller.hpp"
#include "admission/request_queue.hpp"
#include "security/authorization/authorizer.hpp"
#include "server/peer_budget.hpp"
#include "server/service_shared_state.hpp"

namespace troupe::server {

class incoming_request;
class outbox;
struct client_session;
struct hosted_service;
struct stream_part;
struct service_instance;

/// Not deleted where it is dropped, but handed back to the server.
using request_ptr = std::unique_ptr<incoming_request, runtime::hand_back>;

/// The caller of a request: a node, a client, or the principal for which a gateway calls.
struct sender {
  identity self;
  std::string name;
  std::optional<principal> shown;  // from its certificate, or as the gateway has authenticated it
  security::peer peer;             // the process at the other end of the connection
  std::string forwarded_by;        // the gateway's name; empty for a direct call
  std::shared_ptr<peer_budget> budget = nullptr;  // null for callers in this process
};

/// What the server notes of a request while it is under way. Read and written on the event loop's thread
/// alone.
struct request_notes {
  client_session* from = nullptr;        // null once its link is gone
  hosted_service* service = nullptr;     // null where that is not served here
  service_instance* at = nullptr;        // null until it was given to one
  incoming_request* previous = nullptr;  // of the same caller (request_list.hpp)
  incoming_request* next = nullptr;
  memory_charge charge;   // for the request itself
  bool deferred = false;  // it waits in the backpressure queue
};

/// Hears, on the event loop's thread, that nobody waits for a request any more.
class cancellation_listener {
 public:
  virtual ~cancellation_listener() = default;
  virtual void on_cancelled(const incoming_request& request) = 0;
};

class incoming_request final : public runtime::queued_request, public wire::recycled {
 public:
  /// Any frame that came in: most are requests, and opening one once is what makes this the place to ask
  /// what it is. Throws kj::Exception where it, or its head, makes no sense: made by wire::open.
  incoming_request(wire::frame what, const wire::frame_limits& limits, time_point now);
  ~incoming_request();  // not here, where it would be in every function that hands one on
  incoming_request(const incoming_request&) = delete;
  incoming_request& operator=(const incoming_request&) = delete;

  // --- What the caller said ---------------------------------------------------------------------------

  const wire::message& message() const { return message_; }
  std::size_t bytes() const { return message_.bytes(); }
  time_point arrived() const { return arrived_; }
  /// It came earlier than the frames that it was read with.
  void arrived(time_point earlier) { arrived_ = earlier; }
  // REQUIRES of all that follows: it is a request.
  const wire::method_address& method() const { return head_.method; }
  /// As security::authorizer::number_of. It is 0 until the dispatcher has found the method.
  std::uint32_t method_number() const { return method_number_; }
  void set_method_number(std::uint32_t number) { method_number_ = number; }
  capnp::AnyPointer::Reader params() const { return head_.params; }
  attempt_id attempt() const { return head_.attempt.attempt; }
  /// In us by its caller's clock, modulo 2^32; 0: it does not tell.
  std::uint32_t sent() const { return head_.attempt.sent; }
  call_id call() const { return head_.attempt.call; }
  /// 1 for the first of its call.
  unsigned number() const { return head_.attempt.number; }
  time_point deadline() const { return arrived_ + head_.attempt.remaining; }
  rpc::criticality criticality() const { return head_.attempt.criticality; }
  /// As rpc/call_chain.hpp has it.
  std::string_view chain() const { return head_.chain; }
  const rpc::trace_context& trace() const { return head_.trace; }
  /// When the outermost call of it was made; the ways from there are not counted.
  time_point chain_began() const { return arrived_ - head_.attempt.age; }
  rpc::assigned_level assigned_level() const { return head_.level; }
  /// The principal that the sender claims to call for; empty if it calls for itself.
  std::string_view on_behalf_of() const { return head_.on_behalf_of; }
  /// Identifies the original caller of its chain, and the method that it called. REQUIRES: `came_from`.
  admission::flow_id flow() const;
  rpc::attempt_kind kind() const {
    return number() > 1 ? rpc::attempt_kind::subsequent : rpc::attempt_kind::first;
  }
  admission::arriving_request as_arriving() const {
    return {.criticality = criticality(),
            .is_reentrant = head_.attempt.comes_back,
            .bounce_at = head_.attempt.bounce_at,
            .bytes = bytes()};
  }
  /// REQUIRES: `came_from`.
  const identity& caller() const { return sender_->self; }
  const std::string& caller_name() const { return sender_->name; }
  const principal* peer_identity() const { return sender_->shown ? &*sender_->shown : nullptr; }
  const std::string& forwarded_by() const { return sender_->forwarded_by; }
  /// The caller's memory budget; null for callers in this process.
  const std::shared_ptr<peer_budget>& budget() const { return memory_.budget; }
  /// True once nobody waits for the answer any more: the caller said so, or its link is gone.
  bool cancelled() const { return cancelled_.load(); }
  /// A caller gives up at its deadline, which is a little before this node's.
  bool is_callers_time_up(time_point now) const { return now - arrived_ >= allowed() - allowed() / 20; }

  /// What the stream of its results begins with.
  std::uint32_t stream_credit() const { return head_.attempt.stream_credit; }

  // --- On the way: from the server's thread to the service's, and back --------------------------------

  /// By the server, before the request leaves it.
  void came_from(std::shared_ptr<const sender> who);
  /// By the server, after `came_from`, for a request from outside the cluster. Discards everything by which
  /// the sender could raise its own priority under overload. `declared` is the method's criticality.
  void reset_priority(rpc::criticality declared, rpc::assigned_level level);
  /// By the server: it was let in. From here on it is never lost, but goes `home`. `gauges` outlive it.
  void admit(service_shared_state& gauges, std::shared_ptr<outbox> home);
  bool was_admitted() const { return shared_state_ != nullptr; }
  /// By the server, on the way in: what a stream of its parameters begins with.
  void gives_credit(std::uint32_t bytes) { params_credit_ = bytes; }
  std::uint32_t params_credit() const { return params_credit_; }
  /// By the server, at any time.
  void cancel();
  /// By its handler, once. Of what has happened before, `cancelled` tells afterwards.
  void tell_of_cancellation(std::unique_ptr<cancellation_listener> who) { listener_.store(who.release()); }
  /// By the server: it is past its deadline, or answers by a stream, and holds no room any more.
  void release_slot_early() { slot_released_early_ = true; }
  bool was_slot_released_early() const { return slot_released_early_; }
  /// An injected fault holds it back for this long. The request queue does not count that as waiting.
  void set_injected_delay(duration delay) { injected_delay_ = delay; }
  /// Its entry in the request queue. REQUIRES: `came_from`.
  admission::queued_request as_queued(std::uint32_t id) const;
  /// On the service's thread, when it leaves the queue: whether its execution begins. If not, it has its
  /// response, because its deadline has passed or it was cancelled. `queue`, if set, receives its execution
  /// time, and must outlive the execution.
  bool take_turn(admission::request_queue* queue, time_point now);
  /// Whether `take_turn` returned false without a reply, because the caller has too many unread responses.
  /// The server then keeps the request, and delivers it again later.
  bool must_wait() const { return outcome_ == outcome::deferred; }
  /// Restarts the queueing time of such a request, so that the wait is not mistaken for overload. Its
  /// deadline stays the same.
  void arrive_again(time_point now);
  // As its turn, in time order over all requests of one service, for the load report:
  /// Its first turn is over, and it awaits something.
  void suspend(time_point now);
  /// It is done, in a turn that began then.
  void complete(time_point turn_began, time_point now);
  /// When its first turn began.
  time_point began() const { return execution_began_; }
  /// In a turn: its results are the head of a stream, and leave now. From here on it is no request under way,
  /// but a stream; what it does counts as work, and its times are those of the head.
  void begin_stream(time_point now);
  bool has_stream() const { return stream_ != stream::none; }
  /// To the server.
  void say(stream_part part) const;
  /// Back to the server, from wherever it is dropped; with an error where nobody answered it.
  void hand_back() noexcept override;

  request_notes notes;  // the server's

  // --- The answer -------------------------------------------------------------------------------------

  enum class executed : bool { no, yes };

  capnp::AnyPointer::Builder results() { return reply_.results(); }
  /// Replaces whatever results there were.
  void fail(code code, std::string_view text, executed was,
            rpc::retry_advice advice = rpc::retry_advice::may_retry);
  /// Not executed: admission control has rejected it.
  void reject(const admission::rejection& rejected);
  /// Not executed: there is too little time left for it.
  void expire();
  /// Not let in: it met more others than it wanted to.
  void bounce();
  /// Its handler was ended: nobody knows how far it came.
  void abandon(std::string_view why);
  /// Not executed: its virtual actor is that node's. Nobody's: it is not known whose.
  void redirect(node_id owner, std::string_view why);

  /// The results are there, before any handler.
  void answer() { outcome_ = outcome::succeeded; }

  bool is_answered() const { return outcome_ != outcome::open; }
  bool failed() const { return outcome_ == outcome::failed; }
  /// Null unless it was rejected.
  const admission::rejection* rejection() const { return rejection_.get(); }
  /// The time that it had left when it arrived.
  duration allowed() const { return head_.attempt.remaining; }
  /// How it ended. REQUIRES: it was let in, and has come back.
  admission::request_outcome ending() const;
  /// Whether it was executed to its end; then this is where its time went. Its first and its last turn count
  /// as work; turns between them are not told from what it awaited.
  bool was_completed() const { return completed_ != time_point{}; }
  rpc::time_spent spent() const {
    return {.waited = execution_began_ - arrived_,
            .worked = worked_,
            .awaited = completed_ - execution_began_ - worked_};
  }
  time_point completed() const { return completed_; }
  /// Why its stream broke, if so. REQUIRES: it has one, and has come back.
  std::optional<wire::failure> stream_failure();

  wire::reply_envelope& reply() { return reply_; }
  /// Whether the response must be discarded, because it does not fit into the caller's budget.
  bool is_response_over_budget() const { return memory_.response_over_budget; }
  /// The bytes that the response counts against the caller's budget: 0 for a small one.
  memory_charge& response_charge() { return memory_.response; }

 private:
  enum class outcome : std::uint8_t { open, deferred, succeeded, failed };
  enum class stream : std::uint8_t { none, open, ended, failed };

  void record_execution(time_point now) const;
  /// On the handler's thread, so that the next handler already sees the backlog.
  void charge_response();

  wire::message message_;
  wire::request_head head_;
  time_point arrived_;
  time_point execution_began_{};
  std::optional<time_point> suspended_;  // when its first turn ended, if that was not all
  time_point completed_{};
  duration worked_{0};
  duration injected_delay_{0};
  std::atomic<cancellation_listener*> listener_{nullptr};  // its own
  std::atomic<bool> cancelled_{false};
  outcome outcome_ = outcome::open;
  executed executed_ = executed::no;
  std::unique_ptr<admission::rejection> rejection_;
  admission::request_queue* queue_ = nullptr;
  bool slot_released_early_ = false;  // the server's alone
  stream stream_ = stream::none;
  std::uint32_t params_credit_ = streaming::stream_window::first;
  std::uint32_t method_number_ = 0;
  std::shared_ptr<const sender> sender_;
  service_shared_state* shared_state_ = nullptr;  // of the service that let it in
  std::shared_ptr<outbox> home_;                  // the same

  wire::reply_envelope reply_;
  struct {
    std::shared_ptr<peer_budget> budget;  // of the link that it came by
    memory_charge response;
    bool response_over_budget = false;
  } memory_;
};

}  // namespace troupe::server
