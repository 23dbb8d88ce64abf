// A silent peer is noticed in a fraction of a second, and one that answers is left alone. Virtual time.
#include <doctest/doctest.h>

#include <troupe/net/keep_alive.hpp>

using namespace troupe;
using net::keep_alive;
using verdict = keep_alive::status;

namespace {

time_point at(duration since_start) { return time_point{} + 1h + since_start; }

}  // namespace

TEST_CASE("a link that is heard from is never pinged") {
  keep_alive pulse({}, at(0ms));
  for (auto t = 0ms; t < 10s; t += 50ms) {
    if (t % 200ms == 0ms) pulse.on_receive(at(t));
    REQUIRE(pulse.check(at(t)) == verdict::ok);
  }
}

TEST_CASE("a ping that is answered starts the interval anew") {
  keep_alive pulse({}, at(0ms));
  CHECK(pulse.check(at(249ms)) == verdict::ok);
  CHECK(pulse.check(at(250ms)) == verdict::send_ping);
  CHECK(pulse.check(at(300ms)) == verdict::ok);
  pulse.on_receive(at(310ms));
  CHECK(pulse.check(at(559ms)) == verdict::ok);
  CHECK(pulse.check(at(560ms)) == verdict::send_ping);
}

TEST_CASE("a peer that does not answer falls silent once, stays silent, and is given up in the end") {
  const net::keepalive_options options{.interval = 100ms, .timeout = 200ms, .close_timeout = 1s};
  keep_alive pulse(options, at(0ms));
  CHECK(pulse.check(at(100ms)) == verdict::send_ping);
  CHECK(pulse.check(at(299ms)) == verdict::ok);
  CHECK_FALSE(pulse.is_unresponsive());
  CHECK(pulse.check(at(300ms)) == verdict::became_unresponsive);
  CHECK(pulse.is_unresponsive());
  CHECK(pulse.check(at(301ms)) == verdict::unresponsive);
  CHECK(pulse.check(at(1099ms)) == verdict::unresponsive);
  CHECK(pulse.check(at(1100ms)) == verdict::dead);
}

TEST_CASE("a silent peer that is heard from is as good as new") {
  const net::keepalive_options options{.interval = 100ms, .timeout = 200ms, .close_timeout = 1s};
  keep_alive pulse(options, at(0ms));
  CHECK(pulse.check(at(100ms)) == verdict::send_ping);
  CHECK(pulse.check(at(400ms)) == verdict::became_unresponsive);
  pulse.on_receive(at(900ms));
  CHECK_FALSE(pulse.is_unresponsive());
  CHECK(pulse.check(at(950ms)) == verdict::ok);
  CHECK(pulse.check(at(1000ms)) == verdict::send_ping);
  CHECK(pulse.check(at(1200ms)) == verdict::became_unresponsive);
}

TEST_CASE("silence is noticed within interval, patience and two checks, however the checks fall") {
  for (auto phase = 0ms; phase < 50ms; phase += 7ms) {
    keep_alive pulse({}, at(0ms));
    auto t = phase;
    while (pulse.check(at(t)) != verdict::became_unresponsive) t += 50ms;
    CHECK(t >= 650ms);
    CHECK(t <= 750ms);
  }
}
