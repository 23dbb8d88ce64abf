#include "gateway/tls_stream.hpp"

#include <algorithm>
#include <utility>

#include <kj/debug.h>

namespace troupe::gateway {

kj::Promise<bool> tls_stream::receive() {
  return socket().tryRead(input_.data(), 1, input_.size()).then([this](std::size_t size) {
    if (size > 0) session_.receive({input_.data(), size});
    return size > 0;
  });
}

kj::Promise<void> tls_stream::send() {
  auto output = session_.take_output();
  if (output.empty()) return kj::READY_NOW;
  sent_ = sent_.addBranch()
              .then([this, output = std::move(output)]() mutable {
                auto written = socket().write(output.data(), output.size());
                return written.attach(std::move(output));
              })
              .fork();
  return sent_.addBranch();
}

kj::Promise<result<void>> tls_stream::handshake() {
  // Send the output even if the handshake failed, because it holds the TLS alert that explains the failure to
  // the client.
  auto complete = session_.handshake();
  if (!complete) return send().then([failure = complete.error()] { return result<void>(failure); });
  if (*complete) return send().then([] { return result<void>(); });
  return send().then([this] { return receive(); }).then([this](bool is_open) -> kj::Promise<result<void>> {
    if (is_open) return handshake();
    return result<void>(code::unavailable, "the client closed the connection during the TLS handshake");
  });
}

kj::Promise<std::size_t> tls_stream::tryRead(void* buffer, std::size_t min_bytes, std::size_t max_bytes) {
  return read_into({static_cast<std::byte*>(buffer), max_bytes}, min_bytes, 0);
}

kj::Promise<std::size_t> tls_stream::read_into(std::span<std::byte> buffer, std::size_t min_bytes,
                                               std::size_t filled) {
  using status = net::io_result::status;
  while (filled < min_bytes) {
    const auto read = session_.read(buffer.subspan(filled));
    filled += read.bytes;
    if (read.outcome == status::ok) continue;
    if (read.outcome == status::closed) break;
    if (read.outcome == status::failed)
      return KJ_EXCEPTION(DISCONNECTED, "the client violated the TLS protocol");
    // A TLS read can produce output, such as alerts. Send it before reading more, so that output cannot pile
    // up for a client that never reads.
    return send()
        .then([this] { return receive(); })
        .then([=, this](bool is_open) -> kj::Promise<std::size_t> {
          if (is_open) return read_into(buffer, min_bytes, filled);
          return std::size_t{filled};
        });
  }
  return filled;
}

kj::Promise<void> tls_stream::write(const void* buffer, std::size_t size) {
  return write_from(kj::arrayPtr(static_cast<const kj::byte*>(buffer), size), nullptr);
}

kj::Promise<void> tls_stream::write(kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> pieces) {
  return write_from(nullptr, pieces);
}

kj::Promise<void> tls_stream::write_from(kj::ArrayPtr<const kj::byte> first,
                                         kj::ArrayPtr<const kj::ArrayPtr<const kj::byte>> rest) {
  // A large response is encrypted in batches, so that its plaintext and its entire ciphertext are never in
  // memory together.
  for (std::size_t budget = 64 << 10; budget > 0;) {
    if (first.size() == 0) {
      if (rest.size() == 0) return send();
      first = rest.front();
      rest = rest.slice(1, rest.size());
    }
    const auto size = std::min(first.size(), budget);
    if (!session_.write(std::as_bytes(std::span(first.begin(), size))))
      return KJ_EXCEPTION(DISCONNECTED, "the TLS session has ended");
    first = first.slice(size, first.size());
    budget -= size;
  }
  return send().then([=, this] { return write_from(first, rest); });
}

void tls_stream::shutdownWrite() {
  session_.close();
  sent_ = send().then([this] { socket().shutdownWrite(); }).fork();
}

}  // namespace troupe::gateway
