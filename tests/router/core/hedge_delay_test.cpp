// When an attempt is thought to have stalled.
#include "router/core/hedge_delay.hpp"

#include <doctest/doctest.h>

#include "parts_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

struct timing_fixture : parts_fixture {
  call_state call;

  timing_fixture() { connected(1); }
  /// Calls that take 10 ms, so that it is known what is usual.
  void practise() {
    for (int i = 0; i < 300; ++i) {
      out.clear();
      calls.begin(spec(), now, out);
      now += 10ms;
      calls.answered(all_of<send_attempt>(out).at(0).attempt, {}, now, out);
    }
  }
  void ask(rpc::idempotency idempotency, rpc::hedging hedge, duration timeout) {
    call.spec = spec(idempotency, timeout);
    call.spec.traits.hedge = hedge;
  }
  duration stall() { return stall_after(settings, call, echo_state(), now); }
  first_look look() { return first_look_at(settings, call, echo_state(), now); }
};

}  // namespace

TEST_CASE("an attempt has stalled after the time for unknown methods, or a third of what remains") {
  timing_fixture it;
  it.ask(rpc::idempotency::idempotent, rpc::hedging::off, 30s);
  CHECK(it.stall() == it.settings.default_stall_hedge_delay);
  it.ask(rpc::idempotency::idempotent, rpc::hedging::off, 900ms);
  CHECK(it.stall() == 300ms);
  it.ask(rpc::idempotency::idempotent, rpc::hedging::off, 1us);
  CHECK(it.stall() == 1ms);
}

TEST_CASE("a timeout counts against a replica only if its queue does not explain it") {
  timing_fixture fixture;
  fixture.practise();
  const auto send_and_wait = [&](int calls) {
    fixture.out.clear();
    for (int i = 0; i < calls; ++i) fixture.calls.begin(fixture.spec(), fixture.now, fixture.out);
    call_state call;
    call.spec = fixture.spec();
    call.states.emplace_back().picked.generation = fixture.echo_state().replicas.life_of(0);
    call.records.emplace_back().started = fixture.now;
    return had_enough_time(call, 0, fixture.echo_state(), fixture.now + 100ms);
  };
  CHECK(send_and_wait(1));
  CHECK_FALSE(send_and_wait(20));  // each takes 10 ms
}

TEST_CASE("a replica with a free worker has no queue that could explain a timeout") {
  timing_fixture fixture;
  fixture.practise();
  CHECK(fixture.echo_state().replicas.queue_time(0, 0) == 0s);
}

TEST_CASE("where round trips were measured, it has stalled after several times their p99") {
  timing_fixture it;
  it.practise();
  it.ask(rpc::idempotency::idempotent, rpc::hedging::off, 30s);
  CHECK(it.stall() >= 40ms);
  CHECK(it.stall() <= 60ms);
}

TEST_CASE("a non-idempotent attempt is never looked at, a safe one when it has stalled") {
  timing_fixture it;
  it.ask(rpc::idempotency::none, rpc::hedging::on, 30s);
  CHECK(it.look().at == never);
  it.ask(rpc::idempotency::read_only, rpc::hedging::on, 30s);
  CHECK(it.look().at == it.now + it.stall());  // nobody knows yet what is slow
  CHECK_FALSE(it.look().is_for_hedge);
}

TEST_CASE("a call that may be hedged is looked at after its method's p95, once") {
  timing_fixture it;
  it.practise();
  it.ask(rpc::idempotency::read_only, rpc::hedging::off, 30s);
  CHECK_FALSE(it.look().is_for_hedge);
  it.ask(rpc::idempotency::read_only, rpc::hedging::on, 30s);
  CHECK(it.look().is_for_hedge);
  CHECK(it.look().at >= it.now + 10ms);
  CHECK(it.look().at < it.now + it.stall());
  it.call.hedge = call_state::hedge::settled;
  CHECK_FALSE(it.look().is_for_hedge);
  CHECK(it.look().at == it.now + it.stall());
}
