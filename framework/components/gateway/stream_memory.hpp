// Counts the messages of one response stream until they have been encoded. They wait for the client, so they
// belong to an `http::eviction_pool`, which evicts stalled streams first.
#pragma once

#include <cstddef>
#include <memory>
#include <mutex>

#include "http/port/eviction_pool.hpp"
#include "http/port/message_memory.hpp"
#include "router/incoming_stream.hpp"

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
  router::item_admission admission(part kind);
  /// Counts the response that precedes the items, until the stream ends.
  void add_head(std::size_t bytes);
  /// Call this when an item has been encoded.
  void release_item(std::size_t bytes);

 private:
  result<void> reserve(std::size_t bytes, bool is_complete);
  /// REQUIRES: `mutex_` is held.
  void update();

  const std::shared_ptr<http::eviction_pool> pool_;
  std::mutex mutex_;  // guards the following members
  runtime::permit memory_;
  std::size_t queued_ = 0, head_ = 0, partial_ = 0;
};

}  // namespace troupe::gateway
