// The table of this node's open outgoing streams. It tracks the replica and the flow-control window of each
// stream, and resumes a stream on another replica if its replica is lost. Used only on the event loop.
//
// A server stream is resumed by a new call that requests the items after the last one received. Late items
// from the previous attempt are recognized by their attempt id and dropped. A client stream is replayed from
// the beginning, provided that all of it is still buffered.
//
// The `streaming` module decides when to resume or move a stream. This class holds the calls and frames, and
// carries those decisions out.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "router/calls/call.hpp"
#include "router/channel.hpp"
#include "router/client_stream_writer.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"
#include "wire/call.hpp"
#include "wire/frame.hpp"
#include "wire/message.hpp"
#include "wire/stream.hpp"
#include "wire/streaming/flow_control.hpp"
#include "wire/streaming/rebalancer.hpp"
#include "wire/streaming/replay_buffer.hpp"
#include "wire/streaming/resumption_policy.hpp"

namespace troupe::router {

class open_streams {
 public:
  /// The resolution of idle timeouts and scheduled moves.
  static constexpr duration check_interval = 50ms;

  /// Callbacks through which this class uses the router. `start_call` starts `call` after `delay`.
  struct router_hooks {
    std::function<void(call_ptr call, duration delay)> start_call;
    std::function<void(wire::credit credit, node_id node)> send_credit;
    std::function<void(attempt_id attempt, std::vector<std::byte> frames, node_id node)> send_frames;
    std::function<void(attempt_id attempt, node_id node)> cancel_attempt;
    std::function<bool(node_id excluded, std::string_view service)> has_other_replica;
    std::function<bool(node_id source, identity target, const call_spec& stream)> can_move_stream;
    std::function<std::string(attempt_id attempt, node_id node)> describe_attempt;  // for display
    /// Reports how a stream's attempt has ended. Not called if `cancel_attempt` has no error as its cause.
    std::function<void(attempt_id attempt, const attempt_response& ending)> on_end = [](auto&&...) {};
    /// Returns the size of the largest message that `node` accepts, in bytes.
    std::function<std::uint64_t(node_id node)> max_message_size = [](node_id) {
      return wire::frame_limits{}.max_message_size;
    };
    identity self;  // the router's node, which is part of each call ID
  };
  /// `rebalance_window` is the period over which streams move to a newly added replica.
  /// `seed` seeds the random choices of those moves.
  explicit open_streams(router_hooks hooks, duration rebalance_window = 30s, std::uint64_t seed = 1)
      : hooks_(std::move(hooks)), rebalancer_(rebalance_window, seed) {}

  /// Registers the stream that `node` has opened for `attempt`. If the call has no reader, or the reader has
  /// cancelled, the stream is cancelled instead. `credit` is the initial window, in bytes, for items that the
  /// caller sends.
  void open(const call_ptr& call, attempt_id attempt, node_id node,
            std::size_t credit = streaming::stream_window::default_initial_size);
  std::size_t count() const { return streams_.size(); }
  /// Handles a stream item or a credit frame. Messages for streams that have ended are dropped. If this
  /// returns an error, the connection must be closed.
  result<void> on_message(node_id node, wire::message_ptr message);
  /// Checks whether the call's memory limit allows receiving a large message of size `bytes`. If not, fails
  /// the stream and returns false. REQUIRES: the stream is open.
  bool admit_partial(attempt_id attempt, std::size_t bytes, const runtime::budget_ptr& memory);
  /// Handles the response that ends a stream. If the replica reports that it abandoned the stream, tries to
  /// resume it instead. Returns false if `response` is not for an open stream on `node`. `message` is the
  /// buffer behind `response`, and is moved from if the response has results.
  bool on_final_response(node_id node, const wire::reply& response, wire::message_ptr& message,
                         time_point now);
  /// Handles the failure of a call that was meant to resume a stream. Returns true if another call will be
  /// made, and false if the stream must fail with this call's error.
  bool retry_resumption(outgoing_call& call, code status, time_point now);
  /// If `call` resumes a stream, returns a description of the previous attempt and why it ended. Otherwise
  /// returns an empty string. The view is valid until the stream reopens or the call completes.
  std::string_view resume_reason(const outgoing_call& call) const;
  /// Discards any resumption state of a call that has succeeded or failed.
  void on_call_completed(const outgoing_call& call) { resuming_.erase(call.response_stream.get()); }

  /// Resumes or fails every stream on `node`.
  void on_connection_lost(node_id node, const std::string& reason, time_point now);
  /// Resumes or fails a single stream whose connection has closed. Does nothing if `attempt` is not an open
  /// stream on `node`.
  void on_attempt_lost(attempt_id attempt, node_id node, const std::string& reason, time_point now);
  /// Schedules a stream on an old, replaced connection to be resumed on a current one. The move happens at a
  /// random time within `window`, so that the streams of one connection do not all restart at once. A stream
  /// that cannot be resumed stays on the old connection.
  void migrate(attempt_id attempt, duration window, time_point now);
  /// Moves a stream off its node, which is draining or unresponsive. Does nothing if the stream is not open,
  /// if it cannot be resumed, or if its service has no other replica.
  void move_to_other_replica(attempt_id attempt);
  /// Calls `move_to_other_replica` for every stream on `node`.
  void move_away_from(node_id node);
  /// Schedules a fair share of the service's streams to move to a new replica. `replica_count` includes the
  /// new replica.
  void on_replica_added(std::string_view service, identity replica, std::uint32_t replica_count,
                        time_point now);
  void fail_all(const std::string& reason);

  /// Enforces idle timeouts, and moves streams to another replica if their scheduled time to move has come.
  /// Must be called at `next_check()`.
  void check(time_point now);
  /// Returns the time at which `check` must run next, or `never` if no stream has an idle timeout or a
  /// scheduled migration.
  time_point next_check() const;
  /// Handles an item, a credit grant or a cancellation from the caller. Does nothing if the stream has ended.
  void handle_command(stream_command command);
  /// Sends the client stream items that were batched since the previous flush.
  void flush();

  std::vector<attempt_id> attempts_on(node_id node) const;
  bool has_streams_on(node_id node) const { return counts_by_node_.contains(node); }
  bool is_open(attempt_id attempt, node_id node) const;

 private:
  struct stream {
    node_id node;
    call_ptr call;  // the call that opened the stream
    streaming::stream_window window;
    wire::frame last_item;  // the last item received, if the stream can resume after it
    std::unique_ptr<streaming::replay_buffer> replay_buffer;  // null unless the caller sends a stream
    streaming::resumption_policy policy;
    std::uint32_t attempt_items = 0;  // the items from the current replica

    streaming::upload_state upload() const;
    bool can_resume() const { return policy.can_resume(upload()); }
  };
  /// A stream that is waiting for a new attempt to reopen it.
  struct resuming_stream {
    stream state;
    std::string description;      // for display: the previous attempt and why it ended
    bool is_rebalancing = false;  // true if the stream is moving to a newly added replica
  };
  /// Returns a function that sends the frames of a client stream to its replica.
  auto make_sender(const stream& entry, attempt_id attempt) const {
    return [this, attempt, node = entry.node](std::vector<std::byte> frames) {
      hooks_.send_frames(attempt, std::move(frames), node);
    };
  }

  void send(const client_stream_writer& writer, attempt_id attempt, std::vector<std::byte> frame);
  void on_credit(node_id node, wire::credit credit);
  /// Fails if `node` would close the connection, and so fail all other calls on it, because of the frame's
  /// size.
  result<void> check_size(const std::vector<std::byte>& frame, node_id node) const;
  result<void> begin_sending(stream& entry, client_stream_writer& writer, attempt_id attempt,
                             std::size_t credit);
  void expire_idle_streams(time_point now);
  void run_planned_moves(time_point now);
  /// Starts a new call that continues the stream after `delay`. If `target` is set, the call is pinned to
  /// that node.
  void resume(attempt_id attempt, stream entry, const std::string& reason, duration delay,
              node_id target = {});
  void resume_or_fail(attempt_id attempt, stream entry, code code, const std::string& reason, time_point now);
  /// Takes an open stream out of `streams_`.
  stream remove(attempt_id attempt);
  /// Fails an open stream with `reason` and cancels it at its replica.
  void cancel(attempt_id attempt, const error& reason);
  /// Reports that an attempt has ended with an error that is not its handler's.
  void report_loss(attempt_id attempt, code code, std::string_view reason,
                   std::optional<std::uint32_t> items = {}) const {
    hooks_.on_end(
        attempt,
        {.outcome = rpc::attempt_outcome::lost, .code = code, .message = reason, .stream_items = items});
  }
  void fail_stream(const stream& entry, const wire::failure& cause) const;

  router_hooks hooks_;
  streaming::rebalancer rebalancer_;
  std::unordered_map<std::uint64_t, stream> streams_;        // keyed by attempt id
  std::unordered_map<node_id, std::size_t> counts_by_node_;  // of `streams_`; never 0
  std::unordered_map<const incoming_stream*, resuming_stream> resuming_;
  time_point last_check_{};
  bool has_idle_timeouts_ = false;     // true if any open stream may have an idle timeout
  std::vector<attempt_id> unflushed_;  // streams with batched items that await `flush`
};

}  // namespace troupe::router
