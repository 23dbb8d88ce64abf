// Tests for `call_slab`, the table of calls in flight. It gives each call a reusable entry (slot) and a
// unique ID.
#include <doctest/doctest.h>

#include "router_fixture.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;

}  // namespace

TEST_CASE("a slot is reused with a new ID and events for the old ID are ignored") {
  router_fixture fixture;
  fixture.connect_nodes(1);
  const call_id first = fixture.start_call();
  const auto stale = fixture.last<send_attempt>();
  fixture.respond(stale.attempt);
  CHECK(fixture.finished_count() == 1);
  const call_id second = fixture.start_call();
  CHECK(first != second);
  CHECK(router_core::slot_of(first) == router_core::slot_of(second));
  fixture.respond(stale.attempt);
  fixture.core.on_send_failed(stale.attempt, "late", fixture.now, fixture.out);
  fixture.core.cancel(first, fixture.now, fixture.out);
  fixture.respond({stale.attempt.value ^ 0xfff0000000});
  fixture.respond({0});
  CHECK(fixture.finished_count() == 1);
  CHECK(fixture.core.calls_in_flight() == 1);
}

TEST_CASE("a call beyond max_calls fails immediately as RESOURCE_EXHAUSTED without affecting other calls") {
  options config;
  config.max_calls = 4;
  router_fixture fixture(config);
  fixture.connect_nodes(1);
  for (int i = 0; i < 3; ++i) CHECK(router_core::slot_of(fixture.start_call()) < 4);
  const call_id rejected = fixture.start_call();
  const call_id also_rejected = fixture.start_call();
  CHECK(rejected != also_rejected);
  CHECK(router_core::slot_of(rejected) == 0);
  REQUIRE(fixture.finished_count() == 2);
  CHECK(fixture.last<finish>().call == also_rejected);
  CHECK(fixture.last<finish>().failure.code == code::resource_exhausted);
  CHECK(contains(fixture.last<finish>().failure.message, "which is the limit"));
  CHECK(fixture.core.calls_in_flight() == 3);
}

TEST_CASE("slots are numbered from 1 and the most recently freed slot is reused first") {
  call_slab slab(10);
  call_state* first = slab.acquire();
  CHECK(call_slab::slot_of(first->id) == 1);
  CHECK(first->phase == phase::parked);
  const call_id second = slab.acquire()->id;
  CHECK(call_slab::slot_of(second) == 2);
  CHECK(slab.live_count() == 2);
  slab.release(*slab.find(second));
  const call_id third = slab.acquire()->id;
  CHECK(call_slab::slot_of(third) == 2);
  CHECK(third != second);
  CHECK(slab.size() == 3);
}

TEST_CASE("an ended call can be looked up until its slot is reused") {
  call_slab slab(10);
  const call_id id = slab.acquire()->id;
  slab.at(1).open_attempt({}, {7}, {});
  slab.at(1).close_attempt(0, {});
  slab.release(slab.at(1));
  CHECK(slab.find(id) == nullptr);
  REQUIRE(slab.find_including_ended(id) != nullptr);
  CHECK(slab.find_including_ended(id)->records.size() == 1);
  CHECK(slab.acquire()->records.empty());
  CHECK(slab.find_including_ended(id) == nullptr);
  CHECK(slab.find_including_ended({0xffffff}) == nullptr);  // this slot was never allocated
}

TEST_CASE("a full slab returns overflow slot 0 with a new ID each time") {
  call_slab slab(2);
  CHECK(slab.acquire() != nullptr);
  CHECK(slab.acquire() == nullptr);
  const call_id rejected = slab.acquire_overflow_slot().id;
  CHECK(call_slab::slot_of(rejected) == 0);
  CHECK(slab.acquire_overflow_slot().id != rejected);
  CHECK(slab.live_count() == 1);
}
