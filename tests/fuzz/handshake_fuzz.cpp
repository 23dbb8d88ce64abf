// Fuzzes the TLS handshake of `net::tls_transport_socket` and OpenSSL, as both server (accepting) and client
// (dialing). The fuzzer does not know the cluster key, so no input may produce an authenticated connection.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <utility>

#include "expect.hpp"
#include "net/tls_transport_socket.hpp"

namespace {

using namespace troupe;
using net::io_result;
using status = io_result::status;

/// A transport that returns the given bytes, at most `read_size` at a time, and then reports that it is
/// closed.
class replay_socket final : public net::transport_socket {
 public:
  replay_socket(std::span<const std::byte> input, std::size_t read_size)
      : remaining_(input), read_size_(read_size) {}

  io_result establish() override { return {}; }
  io_result read(std::span<std::byte> buffer) override {
    if (remaining_.empty()) return {status::closed};
    if (!std::exchange(ready_, !ready_)) return {status::want_read};
    const auto count = std::min({buffer.size(), remaining_.size(), read_size_});
    std::copy_n(remaining_.begin(), count, buffer.begin());
    remaining_ = remaining_.subspan(count);
    return {status::ok, count};
  }
  io_result write(std::span<const iovec> pieces) override {
    std::size_t total = 0;
    for (const auto& piece : pieces) total += piece.iov_len;
    return {status::ok, total};
  }
  std::string failure_reason() const override { return "end of input"; }

 private:
  std::span<const std::byte> remaining_;
  std::size_t read_size_;
  bool ready_ = true;
};

security::keyring make_keyring() {
  security::keyring keys;
  fuzz::expect(static_cast<bool>(keys.install(security::key::generate())), "the key can be installed");
  return keys;
}

}  // namespace

// The first input byte selects whether the transport is the TLS server or client. The second selects how many
// bytes each socket read returns.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static net::tls tls_context(make_keyring());
  if (size < 2) return 0;
  const auto bytes = std::as_bytes(std::span(data, size));
  const auto role = data[0] % 2 == 0 ? net::side::accepting : net::side::dialing;
  net::tls_transport_socket transport(
      tls_context, std::make_unique<replay_socket>(bytes.subspan(2), data[1] + std::size_t{1}), role, {});
  auto last_result = transport.establish();
  while (last_result.outcome == status::want_read) last_result = transport.establish();
  fuzz::expect(transport.authentication() == net::peer_auth::none,
               "a peer without the key is never authenticated");
  if (last_result.outcome != status::ok) return 0;
  fuzz::expect(role == net::side::accepting, "the dialing side never connects to a peer without the key");
  std::array<std::byte, 100> buffer{};
  while (last_result.outcome == status::ok || last_result.outcome == status::want_read)
    last_result = transport.read(buffer);
  return 0;
}
