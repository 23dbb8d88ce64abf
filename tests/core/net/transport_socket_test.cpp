// Tests that `connection` relies only on the contract in transport_socket.hpp. The fake transports transfer
// one byte at a time, or behave like TLS: they need a handshake and buffer input.
#include "net/transport_socket.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "core/net/loop_fixture.hpp"
#include "net/tcp_transport_socket.hpp"
#include "runtime/clock.hpp"

namespace troupe::net {

namespace {

using status = io_result::status;

/// A transport that transfers one byte per read or write. Every second call reports that it would block.
class single_byte_socket final : public transport_socket {
 public:
  explicit single_byte_socket(int fd) : inner_(fd, tcp_transport_socket::state::connected) {}

  io_result establish() override { return inner_.establish(); }
  io_result read(std::span<std::byte> buffer) override {
    return std::exchange(can_read_, !can_read_) ? inner_.read(buffer.first(1)) : io_result{status::want_read};
  }
  io_result write(std::span<const iovec> pieces) override {
    if (!std::exchange(can_write_, !can_write_)) return {status::want_write};
    const auto first =
        std::find_if(pieces.begin(), pieces.end(), [](const auto& piece) { return piece.iov_len > 0; });
    if (first == pieces.end()) return {};
    const iovec byte{first->iov_base, 1};
    return inner_.write({&byte, 1});
  }
  std::string failure_reason() const override { return inner_.failure_reason(); }

 private:
  tcp_transport_socket inner_;
  bool can_read_ = false, can_write_ = false;
};

/// A transport that imitates TLS with an XOR cipher. In the handshake, each side sends a one-byte key. `read`
/// may take more bytes from the socket than it returns, and buffers the rest.
class xor_cipher_socket final : public transport_socket {
 public:
  xor_cipher_socket(int fd, std::byte local_key)
      : inner_(fd, tcp_transport_socket::state::connected), local_key_(local_key) {}

  io_result establish() override {
    if (!key_sent_) {
      const iovec key_buffer{&local_key_, 1};
      const auto written = inner_.write({&key_buffer, 1});
      if (written.outcome != status::ok) return written;
      key_sent_ = true;
    }
    return inner_.read({&remote_key_, 1});
  }
  io_result read(std::span<std::byte> buffer) override {
    if (!has_buffered_input()) {
      const auto received = inner_.read(buffered_);
      if (received.outcome != status::ok) return received;
      for (auto& value : std::span(buffered_).first(received.bytes)) value ^= remote_key_;
      begin_ = 0;
      end_ = received.bytes;
    }
    const auto count = std::min({buffer.size(), end_ - begin_, std::size_t{1500}});
    std::copy_n(buffered_.begin() + static_cast<std::ptrdiff_t>(begin_), count, buffer.begin());
    begin_ += count;
    return {status::ok, count};
  }
  io_result write(std::span<const iovec> pieces) override {
    constexpr std::size_t max_bytes = 16 << 10;  // Whatever the socket does not take is encrypted again.
    std::vector<std::byte> ciphertext;
    for (const auto& piece : pieces) {
      const std::span bytes(static_cast<const std::byte*>(piece.iov_base),
                            std::min(piece.iov_len, max_bytes - ciphertext.size()));
      for (const auto value : bytes) ciphertext.push_back(value ^ local_key_);
    }
    const iovec output{ciphertext.data(), ciphertext.size()};
    return inner_.write({&output, 1});
  }
  bool has_buffered_input() const override { return begin_ < end_; }
  std::string failure_reason() const override { return inner_.failure_reason(); }

 private:
  tcp_transport_socket inner_;
  std::byte local_key_, remote_key_{};
  bool key_sent_ = false;
  std::array<std::byte, 16384> buffered_{};
  std::size_t begin_ = 0, end_ = 0;
};

connector::transport_factory xor_cipher_factory() {
  return [](int fd, side, const endpoint&) {
    return std::make_unique<xor_cipher_socket>(fd, std::byte(0x55 + fd));
  };
}

}  // namespace

TEST_CASE("a TCP transport does not hold back small messages") {
  for (const auto role : {side::dialing, side::accepting}) {
    const owned_fd fd(::socket(AF_INET, SOCK_STREAM, 0));
    const auto transport = connector::make_tcp_transport(fd.get(), role, {});
    int no_delay = 0;
    socklen_t size = sizeof no_delay;
    REQUIRE(::getsockopt(fd.get(), IPPROTO_TCP, TCP_NODELAY, &no_delay, &size) == 0);
    CHECK(no_delay != 0);
  }
}

TEST_CASE("frames arrive intact over a transport that transfers one byte at a time") {
  loop_fixture fixture;
  connection_pair pair(
      fixture, {}, [](int fd, side, const endpoint&) { return std::make_unique<single_byte_socket>(fd); });
  const std::vector<std::size_t> sizes = {1, 700, 9, 40'000};
  fixture.on_loop([&] {
    for (const auto size : sizes) CHECK(send_bytes(*pair.a, size, 3) == connection::send_result::queued);
    CHECK(send_bytes(*pair.b, 60, 4) == connection::send_result::queued);
  });
  REQUIRE(fixture.eventually(
      [&] { return pair.b_events.received.size() == sizes.size() && pair.a_events.received.size() == 1; }));
  for (std::size_t i = 0; i < sizes.size(); ++i)
    CHECK(item_size(pair.b_events.received[i], 3) == static_cast<long>(sizes[i]));
  CHECK(item_size(pair.a_events.received[0], 4) == 60);
  CHECK(fixture.on_loop([&] { return pair.a->queued_bytes(); }) == 0);
}

TEST_CASE("a socket reports the kernel's arrival time only if timestamps are enabled") {
  auto listening = listen_on(*parse_endpoint("127.0.0.1:0"));
  REQUIRE(listening);
  const auto client = begin_connect(listening->bound);
  REQUIRE(client);
  pollfd ready{listening->tcp.get(), POLLIN, 0};
  REQUIRE(::poll(&ready, 1, 10'000) == 1);
  const owned_fd accepted(::accept(listening->tcp.get(), nullptr, nullptr));
  const auto read_after = [&](tcp_transport_socket& transport, duration wait) {
    REQUIRE(::write(client->get(), "frame", 5) == 5);
    ready = {accepted.get(), POLLIN, 0};
    REQUIRE(::poll(&ready, 1, 10'000) == 1);
    std::this_thread::sleep_for(wait);
    std::array<std::byte, 64> bytes{};
    REQUIRE(transport.read(bytes).bytes == 5);
    return transport.arrival_time();
  };
  using state = tcp_transport_socket::state;
  tcp_transport_socket with_timestamps(accepted.get(), state::connected,
                                       tcp_transport_socket::timestamps::enabled);
  // Linux enables receive timestamps only a short time after the first socket requests them, so retry until a
  // read has a timestamp.
  for (int i = 0; i < 10'000 && read_after(with_timestamps, 1ms) == 0ms; ++i) continue;
  CHECK(runtime::wall_age(read_after(with_timestamps, 20ms)) >= 20ms);
  tcp_transport_socket without_timestamps(accepted.get(), state::connected);
  CHECK(read_after(without_timestamps, 0ms) == 0ms);
}

TEST_CASE("data that arrives before its connection is accepted has the kernel's arrival time") {
  const auto listening = listen_tcp(*parse_endpoint("127.0.0.1:0")).value();
  // Any other socket on this machine could enable the timestamps, so also check the option itself.
  int enabled = 0;
  socklen_t size = sizeof enabled;
  REQUIRE(::getsockopt(listening.fd.get(), SOL_SOCKET, SO_TIMESTAMPNS, &enabled, &size) == 0);
  REQUIRE(enabled == 1);
  const auto age_of_early_data = [&] {
    const auto client = begin_connect(listening.bound).value();
    pollfd ready{listening.fd.get(), POLLIN, 0};
    REQUIRE(::poll(&ready, 1, 10'000) == 1);
    REQUIRE(::write(client.get(), "frame", 5) == 5);
    std::this_thread::sleep_for(20ms);
    const owned_fd accepted(::accept(listening.fd.get(), nullptr, nullptr));
    tcp_transport_socket transport(accepted.get(), tcp_transport_socket::state::connected,
                                   tcp_transport_socket::timestamps::enabled);
    std::array<std::byte, 64> bytes{};
    REQUIRE(transport.read(bytes).bytes == 5);
    REQUIRE(transport.arrival_time() != 0ms);
    return runtime::wall_age(transport.arrival_time());
  };
  // Linux enables the timestamps after a short delay.
  for (int attempt = 1; age_of_early_data() < 20ms; ++attempt) REQUIRE(attempt < 500);
}

TEST_CASE("frames of all sizes arrive intact over an encrypting transport") {
  loop_fixture fixture;
  connection_pair pair(fixture, {}, xor_cipher_factory());
  REQUIRE(fixture.eventually([&] { return pair.a_events.opened == 1 && pair.b_events.opened == 1; }));
  const std::vector<std::size_t> sizes = {1, 100, 40'000, 7, 300'000, 3, 2'000'000, 50'000, 9};
  fixture.on_loop([&] {
    for (std::size_t i = 0; i < sizes.size(); ++i)
      CHECK(send_bytes(*pair.a, sizes[i], static_cast<std::uint8_t>(i + 1)) ==
            connection::send_result::queued);
  });
  REQUIRE(fixture.eventually([&] { return pair.b_events.received.size() == sizes.size(); }));
  for (std::size_t i = 0; i < sizes.size(); ++i)
    CHECK(item_size(pair.b_events.received[i], static_cast<std::uint8_t>(i + 1)) ==
          static_cast<long>(sizes[i]));
}

TEST_CASE("a connection sends nothing before its transport is established") {
  loop_fixture fixture;
  auto [local_fd, remote_fd] = connected_pair();
  connection_recorder events;
  auto conn = connector(fixture.loop(), {}, xor_cipher_factory()).adopt(std::move(local_fd), {}, events);
  fixture.on_loop([&] { conn->start(); });
  CHECK(fixture.on_loop([&] { return send_bytes(*conn, 10, 1); }) == connection::send_result::closed);
  CHECK(events.opened == 0);
  const char remote_key = 7;
  REQUIRE(::write(remote_fd.get(), &remote_key, 1) == 1);
  REQUIRE(fixture.eventually([&] { return events.opened == 1; }));
  CHECK(fixture.on_loop([&] { return send_bytes(*conn, 10, 1); }) == connection::send_result::queued);
  fixture.on_loop([&] {
    conn->close("the test is over");
    fixture.loop().dispose(std::move(conn));
  });
  fixture.on_loop([] {});
}

TEST_CASE("a failed transport handshake closes the connection before it opens") {
  loop_fixture fixture;
  auto [local_fd, remote_fd] = connected_pair();
  connection_recorder events;
  auto conn = connector(fixture.loop(), {}, xor_cipher_factory()).adopt(std::move(local_fd), {}, events);
  fixture.on_loop([&] { conn->start(); });
  remote_fd = owned_fd();
  REQUIRE(fixture.eventually([&] { return events.closed; }));
  CHECK(events.opened == 0);
  fixture.on_loop([&] { fixture.loop().dispose(std::move(conn)); });
  fixture.on_loop([] {});
}

TEST_CASE("input that the transport has buffered is delivered when reading resumes") {
  loop_fixture fixture;
  connection_pair pair(fixture, {}, xor_cipher_factory());
  REQUIRE(fixture.eventually([&] { return pair.a_events.opened == 1 && pair.b_events.opened == 1; }));
  pair.b_events.on_frame = [](connection& conn) { conn.pause_reading(); };
  fixture.on_loop([&] {
    for (int i = 0; i < 10; ++i) CHECK(send_bytes(*pair.a, 1000, 5) == connection::send_result::queued);
  });
  REQUIRE(fixture.eventually([&] { return !pair.b_events.received.empty(); }));
  CHECK(pair.b_events.received.size() < 10);
  // No more bytes will arrive from the socket. The remaining frames are in the transport's buffer.
  pair.b_events.on_frame = nullptr;
  fixture.on_loop([&] { pair.b->resume_reading(); });
  CHECK(fixture.eventually([&] { return pair.b_events.received.size() == 10; }));
}

}  // namespace troupe::net
