#include "net/datagram_socket.hpp"

#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/net/loop_fixture.hpp"

namespace troupe::net {

namespace {

std::vector<std::byte> bytes_of(const std::string& text) {
  const auto bytes = std::as_bytes(std::span(text));
  return {bytes.begin(), bytes.end()};
}

/// Two UDP sockets on one event loop. Packets that arrive at `receiver` are collected in `received`.
struct udp_fixture {
  udp_fixture() {
    io.on_loop([&] {
      receiver.start();
      sender.start();
    });
  }
  ~udp_fixture() {
    io.on_loop([&] {
      receiver.stop();
      sender.stop();
    });
    io.on_loop([] {});
  }
  static listening_sockets bind_port() { return listen_on(*parse_endpoint("127.0.0.1:0")).value(); }
  void send(const std::string& payload) {
    io.on_loop([&] {
      sender.send(bytes_of(payload), receiver_port.bound);
      sender.flush();
    });
  }
  bool wait_for_packets(std::size_t count) {
    return io.eventually([&] { return received.size() == count; });
  }

  loop_fixture io;
  listening_sockets receiver_port = bind_port(), sender_port = bind_port();
  std::vector<std::string> received;
  datagram_socket receiver{io.loop(), std::move(receiver_port.udp),
                           [this](std::span<const std::byte> packet, const endpoint& source) {
                             CHECK(source.port != 0);
                             received.emplace_back(reinterpret_cast<const char*>(packet.data()),
                                                   packet.size());
                           }};
  datagram_socket sender{io.loop(), std::move(sender_port.udp),
                         [](std::span<const std::byte>, const endpoint&) {}};
};

}  // namespace

TEST_CASE("a UDP socket delivers packets and drops oversized ones") {
  udp_fixture fixture;
  fixture.send("hello");
  REQUIRE(fixture.wait_for_packets(1));
  CHECK(fixture.received[0] == "hello");
  fixture.send(std::string(3000, 'x'));
  fixture.send("still there?");
  REQUIRE(fixture.wait_for_packets(2));
  CHECK(fixture.received[1] == "still there?");
  fixture.io.on_loop([&] {
    CHECK(fixture.receiver.stats().oversized == 1);
    CHECK(fixture.receiver.stats().received == 2);
    CHECK(fixture.sender.stats().unsent == 0);
    CHECK(fixture.sender.stats().sent == 3);
  });
}

TEST_CASE("a packet that cannot be sent does not affect the rest of its batch") {
  udp_fixture fixture;
  // Send to a port without a listener, so that the kernel returns an ICMP error to the `receiver` socket.
  fixture.io.on_loop([&] {
    fixture.receiver.send({}, *parse_endpoint("127.0.0.1:1"));
    fixture.receiver.flush();
  });
  // Send one batch that includes two packets that the kernel rejects: an oversized one and a broadcast.
  fixture.io.on_loop([&] {
    for (int i = 0; i < 100; ++i) {
      if (i == 7) fixture.sender.send(bytes_of(std::string(70'000, 'x')), fixture.receiver_port.bound);
      if (i == 40) fixture.sender.send(bytes_of("to all"), *parse_endpoint("255.255.255.255:9"));
      fixture.sender.send(bytes_of(std::to_string(i)), fixture.receiver_port.bound);
    }
    fixture.sender.flush();
  });
  REQUIRE(fixture.wait_for_packets(100));
  for (int i = 0; i < 100; ++i) CHECK(fixture.received[static_cast<std::size_t>(i)] == std::to_string(i));
  fixture.io.on_loop([&] {
    CHECK(fixture.receiver.stats().received == 100);
    CHECK(fixture.sender.stats().unsent == 2);
    CHECK(fixture.sender.stats().sent == 100);
  });
}

TEST_CASE("a UDP socket keeps working after an epoll error event") {
  udp_fixture fixture;
  fixture.io.on_loop([&] { fixture.receiver.handle_event(readiness::failed); });
  fixture.send("still there?");
  CHECK(fixture.wait_for_packets(1));
}

TEST_CASE("a stopped UDP socket silently drops outgoing packets") {
  udp_fixture fixture;
  fixture.io.on_loop([&] {
    fixture.receiver.stop();
    fixture.receiver.send({}, fixture.sender_port.bound);
    fixture.receiver.flush();
  });
  fixture.io.on_loop([&] { CHECK(fixture.sender.stats().received == 0); });
}

}  // namespace troupe::net
