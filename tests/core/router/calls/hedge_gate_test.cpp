// Tests for `hedge_gate`, the rate limit for hedged requests.
#include "router/calls/hedge_gate.hpp"

#include <doctest/doctest.h>

namespace {

using namespace troupe;
using namespace troupe::router;

}  // namespace

TEST_CASE("the hedge gate is open while the hedge budget has a token") {
  const time_point now{1000s};
  hedge_gate gate({.per_call = .02, .initial = 1, .max_balance = 20}, now);
  CHECK(gate.is_open(4, now));
  gate.spend(now);
  CHECK_FALSE(gate.is_open(4, now));
  for (int i = 0; i < 51; ++i) gate.earn(now);
  CHECK(gate.is_open(4, now));
}

TEST_CASE("the hedge gate is closed while more than a quarter of the replicas report overload") {
  const time_point now{1000s};
  hedge_gate gate({.initial = 2, .max_balance = 20}, now);
  const rpc::load_report queueing{.recent = {.queue_delay = 30ms, .service_time = 10ms}};
  const rpc::load_report overloaded{.flags = rpc::load_flag::overloaded};
  gate.record_load(2, queueing, now);
  CHECK(gate.is_open(4, now));
  gate.record_load(0, overloaded, now);
  CHECK_FALSE(gate.is_open(4, now));
  CHECK(gate.is_open(8, now));
  SUBCASE("the gate reopens 2 s after the report") {
    CHECK_FALSE(gate.is_open(4, now + 2s - 1ns));
    CHECK(gate.is_open(4, now + 2s));
  }
  SUBCASE("the gate reopens when a replica reports that it has recovered") {
    gate.record_load(2, {}, now);
    CHECK(gate.is_open(4, now));
  }
}

TEST_CASE("a queue delay below 1 ms does not count as overload however short the service time is") {
  const time_point now{1000s};
  hedge_gate gate({.initial = 2, .max_balance = 20}, now);
  gate.record_load(0, {.recent = {.queue_delay = 900us, .service_time = 10us}}, now);
  CHECK(gate.is_open(1, now));
  gate.record_load(0, {.recent = {.queue_delay = 1100us, .service_time = 10us}}, now);
  CHECK_FALSE(gate.is_open(1, now));
}
