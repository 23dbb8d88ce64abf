#include "gateway/stream_memory.hpp"

#include <algorithm>

#include "wire/message.hpp"

namespace troupe::gateway {

namespace {

/// This much is part of the stream's own reservation, so that a typical stream is never evicted.
constexpr std::size_t prepaid_bytes = 1024;

/// Includes the item's headers, its entry in the router's queue and the allocator's overhead.
std::size_t memory_of_item(std::size_t bytes) { return bytes + bytes / 4 + sizeof(wire::message) + 256; }

}  // namespace

router::item_admission stream_memory::admission(part kind) {
  return [kind, weak_self = weak_from_this()](std::size_t bytes) {
    const auto self = weak_self.lock();
    return self ? self->reserve(bytes, kind == part::item)
                : http::buffers_full_error(bytes, http::stream_cancelled);
  };
}

result<void> stream_memory::reserve(std::size_t bytes, bool is_complete) {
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

void stream_memory::update() {
  const auto total = queued_ + head_ + partial_;
  memory_.resize(total - std::min(total, prepaid_bytes));
}

}  // namespace troupe::gateway
