// The server side of a client stream (an upload). Items from the caller are queued here until the handler
// reads them. Credit-based flow control bounds the queue.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include <troupe/result.hpp>

#include "runtime/budget.hpp"
#include "runtime/item_queue.hpp"
#include "wire/message.hpp"
#include "wire/message_converter.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::server {

class incoming_request;
class peer_budget;

class param_stream {
 public:
  /// `request` must stay alive until `close` is called.
  explicit param_stream(incoming_request& request);
  param_stream(const param_stream&) = delete;
  param_stream& operator=(const param_stream&) = delete;

  // --- Called by the handler, on the service's actor -----------------------------------------------------

  /// Returns the next item, or null if none is queued or the stream has ended. Throws `kj::Exception` if the
  /// item cannot be converted.
  wire::message_ptr take();
  /// Counts the item that the handler has just decoded against the caller's memory budget, in place of the
  /// previous one. Returns false if the budget is used up.
  bool charge_decoded_item(std::size_t decoded_bytes, std::size_t message_bytes);
  /// Returns whether the stream has ended. Meaningful only after `take` has returned null.
  bool is_finished() const { return items_.is_finished(); }
  /// Once the stream has ended, returns its error, or null if it ended normally.
  const error* failure() const { return items_.failure(); }
  /// Runs `on_ready` once an item is available or the stream has ended. The callback runs either immediately
  /// or on the event loop thread.
  void when_ready(std::function<void()> on_ready);
  /// Ends the stream because the handler has finished.
  void close();
  bool is_awaited = false;  // True while a coroutine is waiting for an item. At most one may wait.

  // --- Called by the server, on the event loop -----------------------------------------------------------

  /// Queues an item from the caller. Returns an error if the item is malformed or exceeds the flow-control
  /// window; the connection must then be closed.
  result<void> add(wire::message_ptr item);
  /// Records that `bytes` of flow-control credit were sent to the caller, which may now send that much more.
  void on_credit_sent(std::size_t bytes) { window_.add_credit(bytes); }
  /// Ends the stream with `CANCELLED` because the caller has cancelled the call or disconnected.
  void cancel();

 private:
  struct queued_item {
    wire::message_ptr message;
    runtime::permit charge;
  };

  void grant_credit(std::size_t credit);

  incoming_request* request_;  // Null after `close`.
  /// The memory budget of the caller's process.
  std::shared_ptr<peer_budget> budget_;
  std::shared_ptr<const wire::message_converter> converter_;  // See `request_head::converter`.
  runtime::item_queue<queued_item, error> items_;
  runtime::permit decoded_item_, converted_item_;  // Used by the handler.
  /// The handler uses this to decide when to grant the caller more flow-control credit.
  streaming::receive_window receive_window_;
  /// Used by the server actor, to keep the caller within its flow-control credit.
  streaming::stream_window window_;
  bool has_dropped_item_ = false;
};

}  // namespace troupe::server
