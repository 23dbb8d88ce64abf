// Tests of the keep-alive state machine in virtual time. It must detect an unresponsive peer in less than a
// second, and must never report a responsive one.
#include "net/keepalive.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using net::keep_alive;
using keep_alive_status = keep_alive::status;

namespace {

time_point at(duration since_start) { return time_point{} + 1h + since_start; }

}  // namespace

TEST_CASE("a connection that receives data regularly is never pinged") {
  keep_alive monitor({}, at(0ms));
  for (auto t = 0ms; t < 10s; t += 50ms) {
    if (t % 200ms == 0ms) monitor.on_receive(at(t));
    REQUIRE(monitor.check(at(t)) == keep_alive_status::ok);
  }
}

TEST_CASE("idle connections are pinged less often only if there are many, and at least every 10 s") {
  const net::keepalive_timing timing;
  CHECK(timing.idle_stretch(3) == 1);
  CHECK(timing.idle_stretch(12) == 1);
  CHECK(timing.idle_stretch(240) == 20);
  CHECK(timing.interval * timing.idle_stretch(10'000) == 10s);
  CHECK(net::keepalive_timing::of({.timeout = 60s}).idle_stretch(10'000) == 1);
}

TEST_CASE("a response to a ping restarts the keep-alive interval") {
  keep_alive monitor({}, at(0ms));
  CHECK(monitor.check(at(249ms)) == keep_alive_status::ok);
  CHECK(monitor.check(at(250ms)) == keep_alive_status::send_ping);
  CHECK(monitor.check(at(300ms)) == keep_alive_status::ok);
  monitor.on_receive(at(310ms));
  CHECK(monitor.check(at(559ms)) == keep_alive_status::ok);
  CHECK(monitor.check(at(560ms)) == keep_alive_status::send_ping);
}

TEST_CASE("a peer that does not respond is reported as unresponsive once and later as dead") {
  const net::keepalive_timing options{.interval = 100ms, .timeout = 200ms, .close_timeout = 1s};
  keep_alive monitor(options, at(0ms));
  CHECK(monitor.check(at(100ms)) == keep_alive_status::send_ping);
  CHECK(monitor.check(at(299ms)) == keep_alive_status::ok);
  CHECK_FALSE(monitor.is_unresponsive());
  CHECK(monitor.check(at(300ms)) == keep_alive_status::became_unresponsive);
  CHECK(monitor.is_unresponsive());
  CHECK(monitor.check(at(301ms)) == keep_alive_status::unresponsive);
  CHECK(monitor.check(at(1099ms)) == keep_alive_status::unresponsive);
  CHECK(monitor.check(at(1100ms)) == keep_alive_status::dead);
}

TEST_CASE("an unresponsive peer recovers fully when data arrives from it") {
  const net::keepalive_timing options{.interval = 100ms, .timeout = 200ms, .close_timeout = 1s};
  keep_alive monitor(options, at(0ms));
  CHECK(monitor.check(at(100ms)) == keep_alive_status::send_ping);
  CHECK(monitor.check(at(400ms)) == keep_alive_status::became_unresponsive);
  monitor.on_receive(at(900ms));
  CHECK_FALSE(monitor.is_unresponsive());
  CHECK(monitor.check(at(950ms)) == keep_alive_status::ok);
  CHECK(monitor.check(at(1000ms)) == keep_alive_status::send_ping);
  CHECK(monitor.check(at(1200ms)) == keep_alive_status::became_unresponsive);
}

TEST_CASE("an unresponsive peer is detected within the interval plus the timeout plus two checks") {
  for (auto phase = 0ms; phase < 50ms; phase += 7ms) {
    keep_alive monitor({}, at(0ms));
    auto t = phase;
    while (monitor.check(at(t)) != keep_alive_status::became_unresponsive) t += 50ms;
    CHECK(t >= 650ms);
    CHECK(t <= 750ms);
  }
}
