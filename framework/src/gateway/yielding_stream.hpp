// A socket whose reads and writes count against a turn_limit, so that a busy client cannot starve others.
#pragma once

#include <cstddef>

#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/timer.h>

#include "gateway/forwarding_stream.hpp"
#include "gateway/turn_limit.hpp"

namespace troupe::gateway {

/// For the gateway's thread only.
class yielding_stream final : public forwarding_stream {
 public:
  yielding_stream(kj::Own<kj::AsyncIoStream> socket, kj::Timer& timer)
      : forwarding_stream(kj::mv(socket)), turns_(timer) {}

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override {
    if (!turns_.count_step()) return socket().tryRead(buffer, min_bytes, max_bytes);
    return turns_.next_turn().then([=, this] { return socket().tryRead(buffer, min_bytes, max_bytes); });
  }
  kj::Promise<void> write(const void* buffer, std::size_t size) override {
    return turns_.after(socket().write(buffer, size));
  }
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override {
    return turns_.after(socket().write(pieces));
  }

 private:
  turn_limit turns_;
};

}  // namespace troupe::gateway
