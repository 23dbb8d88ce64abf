// A connection on which short writes leave together, at the end of the event loop's turn: KJ writes an
// answer's head and its body one after the other, and a system call costs more than all the rest of it.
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
  explicit buffered_stream(kj::Own<kj::AsyncIoStream> under) : forwarding_stream(kj::mv(under)) {}

  kj::Promise<std::size_t> tryRead(void* into, std::size_t least, std::size_t most) override {
    return socket().tryRead(into, least, most);
  }
  /// Done at once where they are short.
  kj::Promise<void> write(const void* bytes, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;

  /// What is held leaves now.
  void flush();
  /// Ignores all later writes. Bytes that were written before are still sent.
  void discard_later_writes() { is_discarding_ = true; }
  /// When all has left that was written.
  kj::Promise<void> flushed() {
    flush();
    return left_.addBranch();
  }

 private:
  enum class state { empty, held, leaving };

  /// Whether they leave at the end of this turn.
  bool hold(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces);

  kj::Vector<kj::byte> held_;
  state state_ = state::empty;
  bool is_discarding_ = false;
  kj::ForkedPromise<void> left_ = kj::Promise<void>(kj::READY_NOW).fork();
  kj::Promise<void> end_of_turn_ = nullptr;
};

}  // namespace troupe::gateway
