// Charges one response stream to its client's memory budget: the message that is arriving, the items that the
// router has queued, and the text that is being written.
//
// A small item is counted but never rejected, because the flow-control windows bound the sum of those.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>

#include <troupe/detail/router/incoming_stream.hpp>
#include <troupe/detail/router/outgoing_call.hpp>

#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

/// All sizes are in bytes. Thread-safe. Create it with std::make_shared; destroying it releases the memory.
class stream_memory : public std::enable_shared_from_this<stream_memory> {
 public:
  /// If the stream `is_resumable`, the router keeps its latest item until the next one arrives.
  stream_memory(std::shared_ptr<reservation> memory, bool is_resumable)
      : memory_(std::move(memory)), is_resumable_(is_resumable) {}
  stream_memory(const stream_memory&) = delete;
  stream_memory& operator=(const stream_memory&) = delete;
  ~stream_memory() { memory_->resize(0); }

  /// A function for the router that charges each item when it arrives. It may outlive this object.
  router::item_admission admission();
  /// The same for a large item or head of which only a part has arrived.
  router::partial_admission partial_admission();
  /// Call this when the head is complete. It counts as output from then on.
  void add_head(std::size_t bytes);
  /// Call this when an admitted item has been encoded.
  void release_item(std::size_t bytes);
  /// Sets the charge for everything but the items. If it does not fit, returns false and changes nothing.
  bool try_resize_output(std::size_t bytes);

 private:
  struct usage {
    std::size_t queued = 0, retained = 0, output = 0, partial = 0;

    /// The retained item is the last one in the queue, if there is one.
    std::size_t total() const { return (queued > 0 ? queued : retained) + output + partial; }
  };

  bool add_item(std::size_t bytes);
  bool set_partial(std::size_t bytes);
  /// Requires the lock.
  bool update(const usage& next, bool is_small);

  const std::shared_ptr<reservation> memory_;
  const bool is_resumable_;
  std::mutex mutex_;
  usage usage_;
};

}  // namespace troupe::gateway
