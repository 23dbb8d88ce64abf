#include "gateway/buffered_stream.hpp"

namespace troupe::gateway {

namespace {

constexpr std::size_t held_max = 16 * 1024;

}  // namespace

// Whoever writes much waits until it has left.

kj::Promise<void> buffered_stream::write(const void* bytes, std::size_t size) {
  const auto piece = kj::arrayPtr(static_cast<const kj::byte*>(bytes), size);
  if (is_discarding_ || hold(kj::arrayPtr(&piece, 1))) return kj::READY_NOW;
  if (state_ == state::empty) return socket().write(bytes, size);
  return flushed().then([this, bytes, size] { return write(bytes, size); });
}

kj::Promise<void> buffered_stream::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  if (is_discarding_ || hold(pieces)) return kj::READY_NOW;
  if (state_ == state::empty) return socket().write(pieces);
  return flushed().then([this, pieces] { return write(pieces); });
}

bool buffered_stream::hold(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  std::size_t size = held_.size();
  for (const auto& piece : pieces) size += piece.size();
  if (state_ == state::leaving || size > held_max) return false;
  for (const auto& piece : pieces) held_.addAll(piece);
  if (state_ == state::empty) {
    state_ = state::held;
    end_of_turn_ = kj::evalLast([this] { flush(); }).eagerlyEvaluate(nullptr);
  }
  return true;
}

void buffered_stream::flush() {
  if (state_ != state::held) return;
  state_ = state::leaving;
  left_ = kj::evalNow([this] { return socket().write(held_.begin(), held_.size()); })
              .then([this] {
                held_.clear();
                state_ = state::empty;
              })
              .fork();
}

}  // namespace troupe::gateway
