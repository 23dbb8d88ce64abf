// Fixtures for network tests: an event loop, a recorder of connection events, and a pair of connected
// connections.
#pragma once

#include <array>
#include <cstring>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>

#include "core/wire/forged_message.hpp"
#include "net/connection.hpp"
#include "net/connector.hpp"
#include "net/socket.hpp"
#include "runtime/actor_runtime.hpp"

namespace troupe::net {

constexpr auto wait_timeout = std::chrono::seconds(20);

/// Runs an event loop on a separate thread.
class loop_fixture {
 public:
  runtime::actor_runtime& engine() { return engine_; }
  event_loop& loop() { return engine_.loop(); }
  /// Runs `function` on the event loop thread, flushes pending output, and returns the function's result.
  template <class Function>
  auto on_loop(Function function) {
    std::promise<decltype(function())> done;
    loop().post([&] {
      if constexpr (std::is_void_v<decltype(function())>) {
        function();
        loop().flush();
        done.set_value();
      } else {
        auto value = function();
        loop().flush();
        done.set_value(std::move(value));
      }
    });
    return done.get_future().get();
  }
  /// Polls `condition` on the event loop thread. Returns false if it is still false after `wait_timeout`.
  template <class Condition>
  bool eventually(Condition condition) {
    const auto deadline = std::chrono::steady_clock::now() + wait_timeout;
    while (!on_loop(condition)) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      std::this_thread::sleep_for(std::chrono::milliseconds(1));
    }
    return true;
  }

 private:
  runtime::actor_runtime engine_;
};

/// Records the callbacks of one `connection`: opening, received frames, congestion changes and closing.
struct connection_recorder : connection::owner {
  void on_open(connection&) override { ++opened; }
  void on_frames(connection& conn, std::vector<wire::frame>& frames) override {
    for (auto& frame : frames) {
      if (closed) ++events_after_close;
      received.push_back(std::move(frame));
      if (on_frame) on_frame(conn);
    }
  }
  void on_closed(connection&, const std::string& reason) override {
    if (closed) ++events_after_close;
    closed = true;
    close_reason = reason;
  }
  void on_congestion(connection&, congestion change) override {
    if (closed) ++events_after_close;
    congestion_changes.push_back(change == congestion::started);
  }

  int opened = 0;
  int events_after_close = 0;
  bool closed = false;
  std::string close_reason;
  std::vector<wire::frame> received;
  std::vector<bool> congestion_changes;
  std::function<void(connection&)> on_frame;
};

inline std::pair<owned_fd, owned_fd> connected_pair() {
  std::array<int, 2> fds{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds.data()) == 0);
  return {owned_fd(fds[0]), owned_fd(fds[1])};
}

/// A stream item whose content is `bytes` copies of `fill_byte`. The content gets a segment of its own unless
/// it fits into `first_words`.
struct test_item : wire::test::forged_message<wire::common_header> {
  test_item(std::size_t bytes, std::uint8_t fill_byte, capnp::uint first_words = 64)
      : forged_message({wire::frame_kind::item}, {.first_words = first_words}) {
    auto data = payload().initAs<capnp::Data>(static_cast<capnp::uint>(bytes));
    std::memset(data.begin(), fill_byte, data.size());
  }
};

inline connection::send_result send_bytes(connection& conn, std::size_t bytes, std::uint8_t fill_byte,
                                          connection::when_full policy = connection::when_full::reject) {
  return conn.send(test_item(bytes, fill_byte, static_cast<capnp::uint>(bytes / 8 + 16)), policy);
}

/// Returns the content size of an item frame, or -1 if `frame` is not an item or contains a byte other than
/// `fill_byte`.
inline long item_size(const wire::frame& frame, std::uint8_t fill_byte) {
  const wire::message opened(frame, {});
  if (opened.kind() != wire::frame_kind::item) return -1;
  const auto data = opened.payload().getAs<capnp::Data>();
  for (const auto byte : data)
    if (byte != fill_byte) return -1;
  return static_cast<long>(data.size());
}

/// The two ends of one socket pair as started connections, both on the same event loop.
struct connection_pair {
  explicit connection_pair(loop_fixture& fixture, const connection_limits& limits = {},
                           connector::transport_factory make_transport = connector::make_tcp_transport)
      : io(fixture) {
    const connector factory(io.loop(), limits, std::move(make_transport));
    auto [fd_a, fd_b] = connected_pair();
    a = factory.adopt(std::move(fd_a), {}, a_events);
    b = factory.adopt(std::move(fd_b), {}, b_events);
    io.on_loop([&] {
      for (auto* conn : {a.get(), b.get()}) {
        conn->complete_handshake(wire::known_frame_kinds);
        conn->start();
      }
    });
  }
  ~connection_pair() {
    io.on_loop([&] {
      if (a) a->close("the test is over");
      if (b) b->close("the test is over");
      io.loop().dispose(std::move(a));
      io.loop().dispose(std::move(b));
    });
    io.on_loop([] {});  // Wait until the loop has deleted both connections.
  }

  loop_fixture& io;
  connection_recorder a_events, b_events;
  std::unique_ptr<connection> a, b;
};

/// Sends frames that are large enough to be written in place, mixed with small ones, to a reader that pauses
/// after each frame. Checks that all arrive intact and in order. Each message is freed as soon as `send`
/// returns. REQUIRES: both connections are open.
inline void check_large_frames_with_slow_reader(connection_pair& pair) {
  constexpr std::array<std::size_t, 7> sizes = {20'000, 9, 65'000, 16'400, 100, 300'000, 16'000};
  constexpr std::uint8_t count = 70;
  auto& received = pair.b_events.received;
  // Discard any frames that were sent earlier.
  pair.io.on_loop([&] { (void)send_bytes(*pair.a, 2, 255); });
  REQUIRE(pair.io.eventually([&] { return !received.empty() && item_size(received.back(), 255) == 2; }));
  pair.io.on_loop([&] {
    received.clear();
    pair.b_events.on_frame = [](connection& conn) { conn.pause_reading(); };
  });
  const auto read_frames = [&](std::size_t total) {
    return pair.io.eventually([&] { return pair.b->resume_reading(), received.size() == total; });
  };
  bool was_backlogged = false;
  for (std::uint8_t i = 0; i < count; ++i) {
    pair.io.on_loop([&] {
      (void)pair.a->send(test_item(sizes[i % sizes.size()], i), connection::when_full::append);
      was_backlogged |= pair.a->queued_bytes() > 0;
    });
    // A frame is written in place only if no output is waiting, so let the reader catch up now and then.
    if (i % 10 == 9) REQUIRE(read_frames(i + 1u));
  }
  CHECK(was_backlogged);
  for (std::uint8_t i = 0; i < count; ++i)
    CHECK(item_size(received.at(i), i) == static_cast<long>(sizes[i % sizes.size()]));
  CHECK(pair.io.on_loop([&] { return pair.a->queued_bytes(); }) == 0);
}

}  // namespace troupe::net
