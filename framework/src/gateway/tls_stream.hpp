// Adapts a server-side TLS session to a KJ stream.
#pragma once

#include <array>
#include <cstddef>
#include <optional>
#include <span>
#include <string>

#include <kj/async-io.h>
#include <kj/async.h>

#include "gateway/forwarding_stream.hpp"
#include "net/tls_server.hpp"

namespace troupe::gateway {

/// `handshake` must succeed before any read or write. After that, one read and one write may be pending at a
/// time.
class tls_stream final : public forwarding_stream {
 public:
  tls_stream(kj::Own<kj::AsyncIoStream> socket, const net::tls_server_config& config)
      : forwarding_stream(kj::mv(socket)), session_(config) {}

  /// Performs the TLS handshake. Resolves to an error if the handshake fails or the client closes the
  /// connection. The promise is rejected if the socket fails.
  kj::Promise<result<void>> handshake();
  const std::optional<net::certified_peer>& peer() const { return session_.peer(); }
  std::string trust_anchor() const { return session_.trust_anchor(); }

  kj::Promise<std::size_t> tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) override;
  kj::Promise<void> write(const void* buffer, std::size_t size) override;
  kj::Promise<void> write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) override;
  void shutdownWrite() override;

 private:
  /// Reads encrypted bytes from the socket into the TLS session. Resolves to false at the end of the stream.
  kj::Promise<bool> receive();
  /// Writes the session's pending output to the socket, after all earlier output. Resolves immediately if
  /// there is none.
  kj::Promise<void> send();
  kj::Promise<std::size_t> read_into(std::span<std::byte> buffer, std::size_t min_bytes, std::size_t filled);
  kj::Promise<void> write_from(kj::ArrayPtr<const kj::byte> first,
                               kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> rest);

  net::tls_server_session session_;
  std::array<std::byte, 16 << 10> input_{};
  kj::ForkedPromise<void> sent_ = kj::Promise<void>(kj::READY_NOW).fork();
};

}  // namespace troupe::gateway
