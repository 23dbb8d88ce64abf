// The first bytes of a link, for whoever accepts it or has dialled: net::tls_transport_socket, with OpenSSL
// behind it. Without the key nobody may come further than to speak plainly.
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

/// Plays bytes, so many at a time, and ends.
class tape final : public net::transport_socket {
 public:
  tape(std::span<const std::byte> all, std::size_t piece) : rest_(all), piece_(piece) {}

  io_result establish() override { return {}; }
  io_result read(std::span<std::byte> into) override {
    if (rest_.empty()) return {status::closed};
    if (!std::exchange(ready_, !ready_)) return {status::want_read};
    const auto count = std::min({into.size(), rest_.size(), piece_});
    std::copy_n(rest_.begin(), count, into.begin());
    rest_ = rest_.subspan(count);
    return {status::ok, count};
  }
  io_result write(std::span<const iovec> pieces) override {
    std::size_t all = 0;
    for (const auto& each : pieces) all += each.iov_len;
    return {status::ok, all};
  }
  std::string problem() const override { return "the tape is over"; }

 private:
  std::span<const std::byte> rest_;
  std::size_t piece_;
  bool ready_ = true;
};

security::keyring one_key() {
  security::keyring keys;
  fuzz::expect(static_cast<bool>(keys.install(security::key::generate())), "a ring takes a key");
  return keys;
}

}  // namespace

// The first byte says who listens, the second how many bytes come at once.
extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static net::tls shared(one_key());
  if (size < 2) return 0;
  const auto bytes = std::as_bytes(std::span(data, size));
  const auto which = data[0] % 2 == 0 ? net::side::accepting : net::side::dialling;
  net::tls_transport_socket link(shared, std::make_unique<tape>(bytes.subspan(2), data[1] + std::size_t{1}),
                                 which, {});
  auto now = link.establish();
  while (now.outcome == status::want_read) now = link.establish();
  fuzz::expect(link.proven() == net::proof::none, "nobody has the key");
  if (now.outcome != status::ok) return 0;
  fuzz::expect(which == net::side::accepting, "who dials speaks to nobody without it");
  std::array<std::byte, 100> into{};
  while (now.outcome == status::ok || now.outcome == status::want_read) now = link.read(into);
  return 0;
}
