#include <algorithm>
#include <mutex>
#include <utility>

#include <troupe/detail/router/client_stream_writer.hpp>
#include <troupe/detail/streaming/flow_control.hpp>
#include <troupe/wire/frame.hpp>

namespace troupe::router {

bool client_stream_writer::has_room() const {
  const std::lock_guard held(mutex_);
  return !is_over_ && sent_ < allowed_;
}

bool client_stream_writer::is_over() const {
  const std::lock_guard held(mutex_);
  return is_over_;
}

attempt_id client_stream_writer::reader() const {
  const std::lock_guard held(mutex_);
  return reader_;
}

void client_stream_writer::when_ready(std::function<void()> ready) {
  {
    const std::lock_guard held(mutex_);
    if (!is_over_ && sent_ >= allowed_) {
      ready_ = std::move(ready);
      return;
    }
  }
  ready();
}

void client_stream_writer::add(wire::item_envelope& item) {
  usual_words_ = wire::frame_bytes(item.message()) / sizeof(capnp::word);
  send(item.whole_frame());
}

void client_stream_writer::end() {
  wire::item_envelope last(reader());
  last.end();
  send(last.whole_frame());
}

void client_stream_writer::send(std::vector<std::byte> frame) {
  attempt_id reader;
  {
    const std::lock_guard held(mutex_);
    sent_ += frame.size();
    reader = reader_;
  }
  channel_->tell({.of = reader, .by = shared_from_this(), .frame = std::move(frame)});
}

void client_stream_writer::begin(attempt_id by, std::size_t credit) {
  {
    const std::lock_guard held(mutex_);
    reader_ = by;
    allowed_ = credit;
  }
  wake();
}

void client_stream_writer::credited(std::size_t bytes) {
  {
    const std::lock_guard held(mutex_);
    allowed_ = std::min(allowed_ + bytes, sent_ + streaming::stream_window::most);
  }
  wake();
}

void client_stream_writer::pause() {
  const std::lock_guard held(mutex_);
  allowed_ = 0;
}

void client_stream_writer::close() {
  {
    const std::lock_guard held(mutex_);
    is_over_ = true;
  }
  wake();
}

void client_stream_writer::wake() {
  std::function<void()> ready;
  {
    const std::lock_guard held(mutex_);
    if (is_over_ || sent_ < allowed_) ready = std::exchange(ready_, nullptr);
  }
  if (ready) ready();
}

}  // namespace troupe::router
