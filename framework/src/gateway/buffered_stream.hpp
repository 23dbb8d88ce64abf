// Write coalescing (corking) for a connection. Small writes are buffered and sent together once the event
// loop has no other work. KJ writes the headers and the body of an HTTP response separately, and the extra
// system call would dominate the cost of a small response.
#pragma once

#include <cstddef>
#include <utility>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/vector.h>

#include "gateway/forwarding_stream.hpp"

namespace troupe::gateway {

class buffered_stream : public forwarding_stream {
 public:
  explicit buffered_stream(kj::Own<kj::AsyncIoStream> inner) : forwarding_stream(kj::mv(inner)) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    return socket().tryRead(buffer, min_bytes, max_bytes);
  }
  /// Small writes are copied into the buffer and complete immediately.
  kj::Promise<void> write(const void* bytes, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;

  /// Starts writing the buffered bytes to the socket now.
  void flush();
  /// Ignores all later writes. Bytes that were written before are still sent.
  void discard_later_writes() { is_discarding_ = true; }
  /// Flushes the buffer, and resolves when its contents have been written to the socket.
  kj::Promise<void> flush_and_wait() {
    flush();
    return flushed_.addBranch();
  }

 private:
  enum class state { empty, buffering, flushing };

  /// Appends `pieces` to the buffer and schedules a flush. Returns false, without buffering anything, if they
  /// do not fit or a flush is in progress.
  bool try_buffer(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces);

  kj::Vector<kj::byte> buffer_;
  state state_ = state::empty;
  bool is_discarding_ = false;
  kj::ForkedPromise<void> flushed_ = kj::Promise<void>(kj::READY_NOW).fork();
  kj::Promise<void> scheduled_flush_ = nullptr;
};

}  // namespace troupe::gateway
