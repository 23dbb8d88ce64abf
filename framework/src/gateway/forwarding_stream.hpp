// The base class for stream decorators that wrap a socket and change only how it is read or written.
#pragma once

#include <kj/async-io.h>
#include <kj/async.h>

namespace troupe::gateway {

/// Forwards everything but reads and writes to the wrapped socket.
class forwarding_stream : public kj::AsyncIoStream {
 public:
  kj::Promise<void> whenWriteDisconnected() override { return socket_->whenWriteDisconnected(); }
  void shutdownWrite() override { socket_->shutdownWrite(); }
  void abortRead() override { socket_->abortRead(); }
  kj::Maybe<int> getFd() const override { return socket_->getFd(); }
  void getpeername(sockaddr* address, kj::uint* size) override { socket_->getpeername(address, size); }
  void setsockopt(int level, int option, const void* value, kj::uint size) override {
    socket_->setsockopt(level, option, value, size);
  }

 protected:
  explicit forwarding_stream(kj::Own<kj::AsyncIoStream> socket) : socket_(kj::mv(socket)) {}

  kj::AsyncIoStream& socket() { return *socket_; }

 private:
  kj::Own<kj::AsyncIoStream> socket_;
};

}  // namespace troupe::gateway
