// Counts the messages of one response stream until they have been encoded. They wait for the client, so they
// belong to an `http::eviction_pool`, which evicts stalled streams first.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <mutex>

#include "http/port/client_limits.hpp"
#include "http/port/eviction_pool.hpp"
#include "router/incoming_stream.hpp"
#include "wire/message.hpp"

namespace troupe::gateway {

/// All sizes are in bytes. Must be created with `std::make_shared`. Thread-safe, because the call's router
/// may run on another event loop.
class stream_memory : public std::enable_shared_from_this<stream_memory> {
 public:
  /// This object may outlive `request`.
  explicit stream_memory(http::eviction_pool::member& request)
      : pool_(request.pool().shared_from_this()), memory_(request.extra_memory()) {}

  /// A complete item, or a large message that is still arriving.
  enum class part : bool { item, partial };
  /// Returns the callback with which the router reserves memory. It fails if eviction cannot free enough, and
  /// may outlive this object.
  router::item_admission admission(part kind) {
    return [kind, weak_self = weak_from_this()](std::size_t bytes) {
      const auto self = weak_self.lock();
      return self ? self->reserve(bytes, kind == part::item)
                  : http::buffers_full_error(bytes, http::stream_cancelled);
    };
  }

  /// Counts the response that precedes the items, until the stream ends.
  void add_head(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    head_ = bytes;
    partial_ = 0;
    update();
    pool_->on_growth();
  }

  /// Call this when an item has been encoded.
  void release_item(std::size_t bytes) {
    const std::lock_guard lock(mutex_);
    queued_ -= memory_of_item(bytes);
    update();
  }

 private:
  /// This much is part of the stream's own reservation, so that a typical stream is never evicted.
  static constexpr std::size_t prepaid_bytes = 1024;

  /// Includes the item's headers, its entry in the router's queue and the allocator's overhead.
  static std::size_t memory_of_item(std::size_t bytes) {
    return bytes + bytes / 4 + sizeof(wire::message) + 256;
  }

  result<void> reserve(std::size_t bytes, bool is_complete) {
    const std::lock_guard lock(mutex_);
    // The pool must be able to hold the message together with its encoded copy. A short queue is left to
    // eviction, which spares healthy streams.
    if (queued_ + bytes > http::max_small_message_bytes &&
        (3 * bytes > pool_->limit() || pool_->would_overflow(bytes - std::min(bytes, partial_)))) {
      pool_->on_growth();  // The pool's limit may have shrunk.
      return http::buffers_full_error(bytes, http::stream_cancelled);
    }
    partial_ = is_complete ? 0 : bytes;
    if (is_complete) queued_ += memory_of_item(bytes);
    update();
    pool_->on_growth();
    return {};
  }

  /// REQUIRES: `mutex_` is held.
  void update() {
    const auto total = queued_ + head_ + partial_;
    memory_.resize(total - std::min(total, prepaid_bytes));
  }

  const std::shared_ptr<http::eviction_pool> pool_;
  std::mutex mutex_;  // guards the following members
  runtime::permit memory_;
  std::size_t queued_ = 0, head_ = 0, partial_ = 0;
};

}  // namespace troupe::gateway
