#include "gateway/stream_memory.hpp"

#include "wire/message.hpp"

namespace troupe::gateway {

router::item_admission stream_memory::admission() {
  return [weak_self = weak_from_this()](std::size_t bytes) -> result<void> {
    if (const auto self = weak_self.lock(); self && self->add_item(bytes)) return {};
    return http::buffers_full_error(bytes, stream_cancelled);
  };
}

router::partial_admission stream_memory::partial_admission() {
  return [weak_self = weak_from_this()](std::size_t bytes) -> result<void> {
    if (const auto self = weak_self.lock(); self && self->set_partial(bytes)) return {};
    return http::buffers_full_error(bytes, stream_cancelled);
  };
}

bool stream_memory::set_partial(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  return update({usage_.queued, usage_.retained, usage_.output, bytes}, false);
}

void stream_memory::add_head(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  update({usage_.queued, usage_.retained, bytes, 0}, true);
}

bool stream_memory::add_item(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  return update({usage_.queued + bytes + sizeof(wire::message), is_resumable_ ? bytes : 0, usage_.output, 0},
                bytes <= http::max_uncounted_bytes);
}

void stream_memory::release_item(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  update({usage_.queued - bytes - sizeof(wire::message), usage_.retained, usage_.output, usage_.partial},
         true);
}

bool stream_memory::try_resize_output(std::size_t bytes) {
  const std::lock_guard lock(mutex_);
  return update({usage_.queued, usage_.retained, bytes, usage_.partial},
                bytes <= usage_.output + http::max_uncounted_bytes);
}

bool stream_memory::update(const usage& next, bool ignore_limits) {
  if (ignore_limits)
    memory_.resize(http::counted_bytes(next.total()));
  else if (!memory_.try_resize(http::counted_bytes(next.total())))
    return false;
  usage_ = next;
  return true;
}

}  // namespace troupe::gateway
