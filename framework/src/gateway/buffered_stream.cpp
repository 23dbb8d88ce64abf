#include "gateway/buffered_stream.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t max_buffered_bytes = 16 * 1024;

}  // namespace

// A write that cannot be buffered completes only after it has reached the socket, which applies backpressure
// to the writer.

kj::Promise<void> buffered_stream::write(const void* bytes, std::size_t size) {
  const auto piece = kj::arrayPtr(static_cast<const kj::byte*>(bytes), size);
  if (is_discarding_ || try_buffer(kj::arrayPtr(&piece, 1))) return kj::READY_NOW;
  if (state_ == state::empty) return socket().write(bytes, size);
  return flush_and_wait().then([this, bytes, size] { return write(bytes, size); });
}

kj::Promise<void> buffered_stream::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  if (is_discarding_ || try_buffer(pieces)) return kj::READY_NOW;
  if (state_ == state::empty) return socket().write(pieces);
  return flush_and_wait().then([this, pieces] { return write(pieces); });
}

bool buffered_stream::try_buffer(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  std::size_t size = buffer_.size();
  for (const auto& piece : pieces) size += piece.size();
  if (state_ == state::flushing || size > max_buffered_bytes) return false;
  for (const auto& piece : pieces) buffer_.addAll(piece);
  if (state_ == state::empty) {
    state_ = state::buffering;
    scheduled_flush_ = kj::evalLast([this] { flush(); }).eagerlyEvaluate(nullptr);
  }
  return true;
}

void buffered_stream::flush() {
  if (state_ != state::buffering) return;
  state_ = state::flushing;
  flushed_ = kj::evalNow([this] { return socket().write(buffer_.begin(), buffer_.size()); })
                 .then([this] {
                   buffer_.clear();
                   state_ = state::empty;
                 })
                 .fork();
}

}  // namespace troupe::gateway
