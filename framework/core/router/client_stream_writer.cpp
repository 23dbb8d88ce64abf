#include "router/client_stream_writer.hpp"

#include <algorithm>
#include <mutex>
#include <utility>

#include "wire/frame.hpp"
#include "wire/streaming/flow_control.hpp"

namespace troupe::router {

bool client_stream_writer::has_credit() const {
  const std::lock_guard lock(mutex_);
  return !is_closed_ && sent_bytes_ < credited_bytes_;
}

bool client_stream_writer::is_closed() const {
  const std::lock_guard lock(mutex_);
  return is_closed_;
}

attempt_id client_stream_writer::attempt() const {
  const std::lock_guard lock(mutex_);
  return attempt_;
}

void client_stream_writer::when_ready(std::function<void()> on_ready) {
  if (!gate) return when_writable(std::move(on_ready));
  gate->when_resolved(
      [self = shared_from_this(), on_ready = std::move(on_ready)] { self->when_writable(on_ready); });
}

void client_stream_writer::when_writable(std::function<void()> on_ready) {
  if (const std::lock_guard lock(mutex_); !is_closed_ && sent_bytes_ >= credited_bytes_) {
    on_ready_ = std::move(on_ready);
    return;
  }
  on_ready();
}

void client_stream_writer::write(wire::item_envelope& item) {
  last_item_words_ = item.message().frame_bytes() / sizeof(capnp::word);
  send(item.take_or_copy_frame());
}

void client_stream_writer::write_end() {
  wire::item_envelope end_marker(attempt());
  end_marker.set_last();
  send(end_marker.take_or_copy_frame());
}

void client_stream_writer::send(std::vector<std::byte> frame) {
  std::unique_lock lock(mutex_);
  sent_bytes_ += frame.size();
  const auto current_attempt = attempt_;
  lock.unlock();
  channel_->post_stream_command(
      {.attempt = current_attempt, .writer = shared_from_this(), .frame = std::move(frame)});
}

void client_stream_writer::begin(attempt_id new_attempt, std::size_t credit) {
  {
    const std::lock_guard lock(mutex_);
    attempt_ = new_attempt;
    credited_bytes_ = credit;
  }
  notify_if_ready();
}

void client_stream_writer::add_credit(std::size_t bytes) {
  {
    const std::lock_guard lock(mutex_);
    credited_bytes_ = std::min(credited_bytes_ + bytes, sent_bytes_ + streaming::stream_window::max_size);
  }
  notify_if_ready();
}

void client_stream_writer::pause() {
  const std::lock_guard lock(mutex_);
  credited_bytes_ = 0;
}

void client_stream_writer::close(std::unique_ptr<call_error> call_failure) {
  if (const std::lock_guard lock(mutex_); !std::exchange(is_closed_, true))
    failure_ = std::move(call_failure);
  notify_if_ready();
}

void client_stream_writer::notify_if_ready() {
  std::function<void()> on_ready;
  if (const std::lock_guard lock(mutex_); is_closed_ || sent_bytes_ < credited_bytes_)
    on_ready = std::exchange(on_ready_, nullptr);
  if (on_ready) on_ready();
}

}  // namespace troupe::router
