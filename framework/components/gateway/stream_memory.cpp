#include "gateway/stream_memory.hpp"

#include <algorithm>

#include "wire/message.hpp"

namespace troupe::gateway {

namespace {

/// Includes the item's headers, its entry in the router's queue and the allocator's overhead.
std::size_t memory_of_item(std::size_t bytes) { return bytes + bytes / 4 + sizeof(wire::message) + 256; }

}  // namespace

router::item_admission stream_memory::admission() {
  return [weak_self = weak_from_this()](std::size_t bytes) {
    const auto self = weak_self.lock();
    return self ? self->reserve(bytes, true) : http::buffers_full_error(bytes, stream_cancelled);
  };
}

router::partial_admission stream_memory::partial_admission() {
  return [weak_self = weak_from_this()](std::size_t bytes) {
    const auto self = weak_self.lock();
    return self ? self->reserve(bytes, false) : http::buffers_full_error(bytes, stream_cancelled);
  };
}

result<void> stream_memory::reserve(std::size_t bytes, bool is_complete) {
  const std::lock_guard lock(mutex_);
  // The pool must be able to hold the message together with its encoded copy.
  if ((bytes > http::max_small_message_bytes && 3 * bytes > pool_->limit()) ||
      pool_->would_overflow(bytes - std::min(bytes, partial_)))
    return http::buffers_full_error(bytes, stream_cancelled);
  partial_ = is_complete ? 0 : bytes;
  if (is_complete) queued_ += memory_of_item(bytes);
  if (is_complete && is_resumable_) latest_item_ = bytes;
  update();
  pool_->on_growth();
  return {};
}

void stream_memory::add_head(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  head_ = bytes;
  partial_ = 0;
  update();
  pool_->on_growth();
}

void stream_memory::release_item(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  queued_ -= memory_of_item(bytes);
  update();
}

// The first KiB is part of the stream's own reservation, so that a typical idle stream is never evicted.
void stream_memory::update() {
  const auto total = std::max(queued_, latest_item_) + head_ + partial_;
  memory_.resize(total - std::min<std::size_t>(total, 1024));
}

}  // namespace troupe::gateway
