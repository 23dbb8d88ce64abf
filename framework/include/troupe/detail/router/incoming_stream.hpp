// The way back of a call that has a stream, at its caller: items wait here between the event loop, where they
// arrive, and whoever reads them, on whatever thread.
//
// Of a call that only sends a stream there is one item at most: the reply that ends it.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <capnp/any.h>

#include <troupe/base/ids.hpp>
#include <troupe/base/result.hpp>
#include <troupe/detail/router/channel.hpp>
#include <troupe/detail/router/client_stream_writer.hpp>
#include <troupe/detail/runtime/item_queue.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/detail/wire/message.hpp>
#include <troupe/router/call_error.hpp>

namespace troupe::router {

/// Decides whether a stream item of `bytes` may be queued. If it returns an error, the item is dropped and
/// the stream ends with that error. It runs on the event loop's thread.
using item_admission = std::function<result<void>(std::size_t bytes)>;

class incoming_stream {
 public:
  /// Has parameters ask for what follows an item.
  using resumption = std::function<void(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item)>;

  /// The reader's words go by `port`. Without `resume_by` the stream cannot go on elsewhere once an item has
  /// come.
  explicit incoming_stream(std::shared_ptr<channel> port, resumption resume_by = {},
                           std::shared_ptr<client_stream_writer> beside = {})
      : resume(std::move(resume_by)), sends(std::move(beside)), channel_(std::move(port)) {}
  incoming_stream(const incoming_stream&) = delete;
  incoming_stream& operator=(const incoming_stream&) = delete;

  const resumption resume;
  const std::shared_ptr<client_stream_writer> sends;  // what the caller sends meanwhile; null: nothing

  // --- The router's, on the event loop's thread --------------------------------------------------------

  /// What it begins with, where so many other streams are open: the same for each of its attempts.
  std::uint32_t first_credit(std::size_t others);
  /// A head has come, and the items will. False: its reader has left.
  bool begin(attempt_id from);
  bool has_begun() const { return from_ != 0; }
  /// Call this before `add`. Errors: those of the function given to `limit_memory`.
  result<void> admit(std::size_t bytes) const { return admit_ ? admit_(bytes) : result<void>(); }
  void add(attempt_id from, wire::message_ptr item) { items_.add({from, std::move(item)}); }
  /// Nothing comes any more; where it broke, with the reason. The first end counts.
  void end(std::unique_ptr<call_error> why = nullptr);

  // --- The reader's, one thread at a time --------------------------------------------------------------

  /// The next item. Null: none is there, or none will be.
  wire::message_ptr take();
  /// After `take` gave none: whether that was its end.
  bool is_over() const { return items_.is_over(); }
  /// Then: why it broke; null where it did not.
  const call_error* problem() const { return items_.problem(); }
  /// Runs `ready` once there is something to take, or nothing will be: at once, or on the event loop's
  /// thread.
  void when_ready(std::function<void()> ready);
  /// For a reader that forwards many streams to clients that may stall. Each item must pass `admit`, the
  /// flow-control window is smaller and does not grow, and an item is credited only when the reader asks for
  /// the next one. Call this before the call is made.
  void limit_memory(item_admission admit) { admit_ = std::move(admit); }
  /// Nobody reads it any more.
  void leave();
  bool is_awaited = false;  // by a coroutine: see internal::exclusive_wait

  const std::shared_ptr<channel>& port() const { return channel_; }

 private:
  struct arrival {
    attempt_id from;
    wire::message_ptr item;
  };

  void give(std::size_t credit);

  std::shared_ptr<channel> channel_;
  runtime::item_queue<arrival, call_error> items_;
  item_admission admit_;  // empty unless memory is limited
  bool is_asked_for_ = false;
  std::uint32_t first_credit_ = streaming::stream_window::first;  // not changed once there are items to read
  std::atomic<std::uint64_t> from_{0};                            // an attempt; none: it has not begun

  // The reader's alone:
  attempt_id noted_;  // whose items `receive_window_` are of
  streaming::receive_window receive_window_;
  std::size_t deferred_credit_ = 0;

  std::atomic<bool> has_left_{false};
};

}  // namespace troupe::router
