// A stream of parameters at its handler: what its caller sends waits here for the handler's turns.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include <troupe/base/result.hpp>
#include <troupe/detail/runtime/item_queue.hpp>
#include <troupe/detail/server/memory_charge.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/message.hpp>

namespace troupe::server {

class incoming_request;

class param_stream {
 public:
  /// `of` outlives `close`.
  explicit param_stream(incoming_request& of);
  param_stream(const param_stream&) = delete;
  param_stream& operator=(const param_stream&) = delete;

  // --- The handler's, in turns -------------------------------------------------------------------------

  /// The next item. Null: none is there, or none will be.
  wire::message_ptr take();
  /// After `take` gave none: whether that was its end.
  bool is_over() const { return items_.is_over(); }
  /// Then: why there are no more; null where that was all.
  const error* problem() const { return items_.problem(); }
  /// Runs `ready` once there is something to take, or nothing will be: at once, or on the server's thread.
  void when_ready(std::function<void()> ready);
  /// Its handler has ended.
  void close();
  bool is_awaited = false;  // by a coroutine: see internal::exclusive_wait

  // --- The server's, from its own thread ---------------------------------------------------------------

  /// Errors: why the link that it came by must close.
  result<void> add(wire::message_ptr item);
  /// Its handler gives credit, which goes to the caller now.
  void credited(std::size_t bytes) { window_.credited(bytes); }
  /// Its caller is gone, or waits for no answer.
  void cut();

 private:
  struct queued_item {
    wire::message_ptr message;
    memory_charge charge;
  };

  void give(std::size_t credit);

  incoming_request* of_;                 // null once that has ended
  std::shared_ptr<peer_budget> budget_;  // null for callers in this process
  runtime::item_queue<queued_item, error> items_;
  streaming::receive_window receive_window_;  // the handler's
  streaming::stream_window window_;           // the server's
};

}  // namespace troupe::server
