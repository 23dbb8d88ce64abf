// The caller's receiving end of a streaming call. It buffers items between the event loop, where they arrive,
// and the application, which reads them on any thread. Reading items grants flow-control credit to the
// replica.
//
// A client-streaming call receives at most one item: its final response.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include <capnp/any.h>

#include <troupe/call_error.hpp>
#include <troupe/ids.hpp>
#include <troupe/result.hpp>

#include "router/channel.hpp"
#include "router/client_stream_writer.hpp"
#include "router/received_metadata.hpp"
#include "runtime/adaptive_mutex.hpp"
#include "runtime/budget.hpp"
#include "runtime/item_queue.hpp"
#include "wire/message.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::router {

/// Decides whether a stream item of size `bytes` may be queued. If it returns an error, the item is dropped
/// and the stream fails with that error. Runs on the event loop.
using item_admission = std::function<result<void>(std::size_t bytes)>;

class incoming_stream {
 public:
  /// Updates `params` so that a new call continues the stream after `item`.
  using resume_function =
      std::function<void(capnp::AnyPointer::Builder params, capnp::AnyPointer::Reader item)>;

  /// Creates the receiving end of a stream. It sends flow-control credit and cancellation to the replica
  /// through `call_channel`. If `update_resume_params` is empty, the stream cannot resume on another replica
  /// once an item has arrived.
  explicit incoming_stream(std::shared_ptr<channel> call_channel, resume_function update_resume_params = {},
                           std::shared_ptr<client_stream_writer> client_writer = {})
      : set_resume_position(std::move(update_resume_params)),
        writer(std::move(client_writer)),
        channel_(std::move(call_channel)) {}
  incoming_stream(const incoming_stream&) = delete;
  incoming_stream& operator=(const incoming_stream&) = delete;

  const resume_function set_resume_position;
  const std::shared_ptr<client_stream_writer> writer;  // null unless the caller also sends a stream

  // --- Called by the router, on the event loop ---------------------------------------------------------

  /// Returns the initial flow-control window in bytes. The more streams this node already has open
  /// (`other_streams`), the smaller the window. The value is computed once and reused for all attempts.
  std::uint32_t initial_credit(std::size_t other_streams);
  /// Records that a replica has opened the stream for `attempt`. Returns false if the reader has already
  /// cancelled.
  bool begin(attempt_id attempt);
  bool has_begun() const { return attempt_ != 0; }
  /// Checks whether an item of size `bytes` may be queued, by calling the function passed to `limit_memory`,
  /// if any. Must be called before `add`.
  result<void> admit(std::size_t bytes) const { return admit_ ? admit_(bytes) : result<void>(); }
  /// `memory` is held until the reader takes the item.
  void add(attempt_id attempt, wire::message_ptr item, runtime::permit memory = {}) {
    items_.add({attempt, std::move(item), std::move(memory)});
  }
  /// Stores the stream's headers. Only the first call has an effect, so a resumed stream keeps its headers.
  void receive_headers(metadata_list headers);
  /// Stores the metadata of the reply that ends the stream. Call it before `end`.
  void receive_final_metadata(rpc::response_metadata received);
  /// Ends the stream, successfully if `stream_error` is null. Only the first call has an effect.
  void end(std::unique_ptr<call_error> stream_error = nullptr);
  /// Sets a function that is called once, on any thread, when the stream ends or the reader cancels it. Its
  /// argument is null after a normal end. Must be called before the router starts the call.
  void observe_end(std::function<void(const call_error*)> observer) {
    end_observer_ = std::move(observer);
    is_end_observed_ = true;
  }

  // --- Called by the reader, one thread at a time ------------------------------------------------------

  /// Returns the next item, or null if no item is queued.
  wire::message_ptr take();
  /// After `take` has returned null, reports whether the stream has ended.
  bool is_finished() const { return items_.is_finished(); }
  /// Returns the error that ended the stream, or null if the stream succeeded or is not finished.
  const call_error* failure() const { return items_.failure(); }
  /// Runs `on_ready` once an item is queued or the stream has ended: immediately if that is already the case,
  /// and otherwise on the event loop.
  void when_ready(std::function<void()> on_ready);
  const received_metadata& metadata() const { return metadata_; }
  /// Returns true if the headers, which may be empty, have arrived before the end of the stream.
  bool has_headers() const { return has_headers_; }
  /// Runs `on_ready` once `has_headers` is true or the stream has ended: immediately if that is already the
  /// case, and otherwise on the event loop.
  void when_headers_ready(std::function<void()> on_ready);
  bool are_headers_awaited = false;  // like `is_awaited`
  /// Bounds the stream's memory use. Intended for proxies, whose own clients may stop reading. Must be called
  /// before the call is submitted. It has these effects:
  /// - `admit` is called with the size of each item. If it returns an error, the stream fails.
  /// - The flow-control window may start smaller, and never grows.
  /// - Credit for an item is returned only when the reader requests the next one.
  void limit_memory(item_admission admit) { admit_ = std::move(admit); }
  /// Stops reading, and cancels the stream at the replica if it has not ended.
  void cancel();
  bool is_awaited = false;  // true while a coroutine waits; see `detail::exclusive_wait`

  const std::shared_ptr<channel>& router_channel() const { return channel_; }

 private:
  struct queued_item {
    attempt_id attempt;
    wire::message_ptr item;
    runtime::permit memory;
  };

  void grant_credit(std::size_t credit);
  void end_wait_for_headers();

  std::shared_ptr<channel> channel_;
  runtime::item_queue<queued_item, call_error> items_;
  item_admission admit_;  // empty unless memory is limited
  bool has_initial_credit_ = false;
  /// The initial window in bytes. It is set before the first item arrives, so the reader needs no lock.
  std::uint32_t initial_credit_ = streaming::stream_window::default_initial_size;
  std::atomic<std::uint64_t> attempt_{0};  // The id of the attempt that opened the stream, or 0 until then.

  received_metadata metadata_;
  std::atomic<bool> has_headers_{false};
  runtime::adaptive_mutex headers_mutex_;  // guards the next two members
  bool are_headers_pending_ = true;
  std::function<void()> on_headers_;

  // Accessed only by the reader:
  attempt_id window_attempt_;  // the attempt that `receive_window_` belongs to
  streaming::receive_window receive_window_;
  std::size_t deferred_credit_ = 0;

  std::atomic<bool> is_cancelled_{false};
  std::atomic<bool> is_end_observed_{false};  // true until a thread claims the call to `end_observer_`
  std::function<void(const call_error*)> end_observer_;
};

}  // namespace troupe::router
