// Counts the memory of one response stream against its client's budget. This covers a message that is still
// arriving, the items that the router has queued, and the text that is being written to the client.
//
// Small items are counted but never rejected, because flow control already bounds their total size.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>

#include "gateway/message_memory.hpp"
#include "router/incoming_stream.hpp"
#include "router/outgoing_call.hpp"

namespace troupe::gateway {

/// Counts the memory of one response stream against its client's budget, until this object is destroyed. All
/// sizes are in bytes. Must be created with `std::make_shared`. Thread-safe, because the call's router may
/// run on another event loop.
class stream_memory : public std::enable_shared_from_this<stream_memory> {
 public:
  /// Tracks the memory of one stream in the budget `memory`. If `is_resumable` is true, the latest item
  /// stays counted until the next one arrives, because the router keeps that item in order to resume the
  /// stream after a failure.
  stream_memory(runtime::budget_ptr memory, bool is_resumable)
      : memory_(std::move(memory)), is_resumable_(is_resumable) {}
  stream_memory(const stream_memory&) = delete;
  stream_memory& operator=(const stream_memory&) = delete;

  /// Returns a callback that the router invokes to reserve memory for each arriving item. The callback
  /// returns an error if the item does not fit, and may outlive this object.
  router::item_admission admission();
  /// Returns a callback that the router invokes to reserve memory for a large message that is still arriving.
  router::partial_admission partial_admission();
  /// Records that the initial response that precedes the stream's items (the head) has fully arrived, and
  /// takes `bytes`. From then on, its memory is accounted for through `try_resize_output`.
  void add_head(std::size_t bytes);
  /// Releases the memory reserved for a queued item. Call this when the item has been encoded.
  void release_item(std::size_t bytes);
  /// Reserves `bytes` for the method's non-stream results plus the text being written to the client,
  /// replacing the previous amount. Returns false and changes nothing if that would exceed the budget.
  bool try_resize_output(std::size_t bytes);

 private:
  struct usage {
    std::size_t queued = 0, retained = 0, output = 0, partial = 0;

    /// Returns the total bytes to reserve. `retained` is the size of the newest item, which is kept for
    /// resuming the stream. It counts only if the queue is empty, because `queued` otherwise includes that
    /// item.
    std::size_t total() const { return (queued > 0 ? queued : retained) + output + partial; }
  };

  bool add_item(std::size_t bytes);
  bool set_partial(std::size_t bytes);
  /// Resizes the reservation to `next.total()` and stores `next`. Returns false if that would exceed the
  /// budget, unless `ignore_limits` is set. REQUIRES: `mutex_` is held.
  bool update(const usage& next, bool ignore_limits);

  runtime::permit memory_;
  const bool is_resumable_;
  std::mutex mutex_;
  usage usage_;
};

}  // namespace troupe::gateway
