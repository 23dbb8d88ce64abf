// Tests for how long the router waits before it hedges a call, either because the call exceeds its method's
// p95 latency or because its replica appears to be stuck (a stall hedge).
#include <doctest/doctest.h>

#include "components_fixture.hpp"
#include "router/calls/hedging.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

struct timing_fixture : components_fixture {
  call_state call;

  timing_fixture() { connect_nodes(1); }
  /// Completes calls of 10 ms each, so that the router learns the method's latency.
  void warm_up() {
    for (int i = 0; i < 300; ++i) {
      out.clear();
      calls.begin(spec(), now, out);
      now += 10ms;
      const rpc::load_report load{.recent = {.service_time = 10ms}};
      calls.on_response(actions_of_type<send_attempt>(out).at(0).attempt, {.load = &load}, now, out);
    }
  }
  void set_call(rpc::idempotency idempotency, rpc::hedging hedge, duration timeout) {
    call.spec = spec(idempotency, timeout);
    call.spec.traits.hedge = hedge;
  }
  duration current_stall_delay() { return stall_delay(settings, call, echo_state(), now); }
  hedge_check first_check() { return first_hedge_check(settings, call, echo_state(), now); }
};

}  // namespace

TEST_CASE("the stall delay of an unmeasured method is the default capped at a third of the remaining time") {
  timing_fixture fixture;
  fixture.set_call(rpc::idempotency::idempotent, rpc::hedging::off, 30s);
  CHECK(fixture.current_stall_delay() == fixture.settings.default_stall_hedge_delay);
  fixture.set_call(rpc::idempotency::idempotent, rpc::hedging::off, 900ms);
  CHECK(fixture.current_stall_delay() == 300ms);
  fixture.set_call(rpc::idempotency::idempotent, rpc::hedging::off, 1us);
  CHECK(fixture.current_stall_delay() == 1ms);
}

TEST_CASE("a timeout counts against a replica only if the replica's queue does not explain it") {
  timing_fixture fixture;
  fixture.warm_up();
  const auto timeout_counts_with = [&](int call_count) {
    fixture.out.clear();
    for (int i = 0; i < call_count; ++i) fixture.calls.begin(fixture.spec(), fixture.now, fixture.out);
    call_state call;
    call.spec = fixture.spec();
    call.states.emplace_back().picked.generation = fixture.echo_state().replicas.generation_of(0);
    call.records.emplace_back().started = fixture.now;
    return had_enough_time(call, 0, fixture.echo_state(), fixture.now + 100ms);
  };
  CHECK(timeout_counts_with(1));
  // A queue of 20 calls of 10 ms each explains a timeout after 100 ms, so the replica is not blamed.
  CHECK_FALSE(timeout_counts_with(20));
}

TEST_CASE("a replica with a free worker has no queue time that could explain a timeout") {
  timing_fixture fixture;
  fixture.warm_up();
  CHECK(fixture.echo_state().replicas.queue_time(0, 0) == 0s);
}

TEST_CASE("the stall delay of a measured method is a multiple of its p99 latency") {
  timing_fixture fixture;
  fixture.warm_up();
  fixture.set_call(rpc::idempotency::idempotent, rpc::hedging::off, 30s);
  CHECK(fixture.current_stall_delay() >= 40ms);
  CHECK(fixture.current_stall_delay() <= 60ms);
}

TEST_CASE("the hedge delays grow with a call's stated cost") {
  timing_fixture fixture;
  fixture.warm_up();
  fixture.set_call(rpc::idempotency::read_only, rpc::hedging::on, 30s);
  const auto usual = fixture.current_stall_delay();
  fixture.call.spec.cost = .25f;
  CHECK(fixture.current_stall_delay() == usual);
  fixture.call.spec.cost = 60;
  CHECK(fixture.current_stall_delay() == 60 * usual);
  CHECK(fixture.first_check().time >= fixture.now + 600ms);
  // A third of the timeout would be less than the time that the call needs.
  fixture.call.spec.deadline = fixture.now + 900ms;
  CHECK(fixture.current_stall_delay() >= 600ms);
}

TEST_CASE("a hedge check is scheduled after the stall delay, also for a call that is never hedged") {
  timing_fixture fixture;
  fixture.set_call(rpc::idempotency::none, rpc::hedging::on, 30s);
  CHECK(fixture.first_check().time == fixture.now + fixture.current_stall_delay());
  CHECK_FALSE(fixture.first_check().is_p95_hedge);
  fixture.set_call(rpc::idempotency::read_only, rpc::hedging::on, 30s);
  // The method's p95 latency is not known yet, so the router first considers hedging when the replica appears
  // to be stuck.
  CHECK(fixture.first_check().time == fixture.now + fixture.current_stall_delay());
  CHECK_FALSE(fixture.first_check().is_p95_hedge);
}

TEST_CASE("a call with hedging enabled is checked once after its method's p95 latency") {
  timing_fixture fixture;
  fixture.warm_up();
  fixture.set_call(rpc::idempotency::read_only, rpc::hedging::off, 30s);
  CHECK_FALSE(fixture.first_check().is_p95_hedge);
  fixture.set_call(rpc::idempotency::read_only, rpc::hedging::on, 30s);
  CHECK(fixture.first_check().is_p95_hedge);
  CHECK(fixture.first_check().time >= fixture.now + 10ms);
  CHECK(fixture.first_check().time < fixture.now + fixture.current_stall_delay());
  fixture.call.hedge = call_state::hedge::decided;
  CHECK_FALSE(fixture.first_check().is_p95_hedge);
  CHECK(fixture.first_check().time == fixture.now + fixture.current_stall_delay());
}
