#include "admission/fair_share.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using admission::fair_share;

namespace {

constexpr time_point start_time{1000s};

/// Records `work` as requests of 10 ms each.
void send(fair_share& flows, admission::flow_id flow, duration work, double shedding_priority = .5) {
  for (; work > 0s; work -= 10ms) flows.record_arrival(flow, 10ms, shedding_priority, start_time);
}

}  // namespace

TEST_CASE("a flow may use the capacity that smaller flows leave unused") {
  fair_share flows;
  send(flows, 1, 10ms);
  send(flows, 2, 400ms);
  send(flows, 3, 9590ms);
  flows.record_start(2, 1s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
  // Flows are the callers that share the replica. Flow 2 asks for 400 ms of the 1 s of capacity. That is over
  // a third, but within an equal split (495 ms) of the capacity that flow 1 leaves unused.
  CHECK_FALSE(flows.is_exceeded_by(2));
  CHECK(flows.is_exceeded_by(3));
  CHECK_FALSE(flows.is_exceeded_by(4));
  CHECK(flows.is_dominant(3, start_time));
  CHECK_FALSE(flows.is_dominant(3, start_time + 3s));  // the other callers, 1 and 2, have been idle for 3 s
  CHECK(flows.fraction_of(3) == doctest::Approx(0.959));
}

TEST_CASE("the flow with the most waiting work exceeds its share unless it gets less than the others") {
  fair_share flows;
  send(flows, 1, 8s);
  send(flows, 2, 1s);
  flows.record_start(1, 8s);
  flows.record_start(2, 1s);
  for (const admission::flow_id backlogged : {admission::flow_id{1}, admission::flow_id{2}}) {
    flows.record_start(backlogged, 10ms);
    flows.record_waiting(backlogged, 500ms);
    flows.update();
    CHECK(flows.is_exceeded_by(1) == (backlogged == 1));
    CHECK_FALSE(flows.is_exceeded_by(2));
  }
}

TEST_CASE("random variation around the share does not change whether a flow exceeds it") {
  fair_share flows;
  send(flows, 1, 550ms);
  send(flows, 2, 5s);
  flows.record_start(2, 1s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
  send(flows, 1, 250ms);
  flows.update();
  CHECK(flows.is_exceeded_by(1));
  flows.record_start(2, 500ms);
  flows.update();
  CHECK(flows.is_exceeded_by(1));
  flows.record_start(2, 500ms);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
}

TEST_CASE("flows above the share have equal work above any fair priority") {
  fair_share flows;
  send(flows, 1, 1s);
  send(flows, 2, 4s);
  send(flows, 3, 2s, .75);  // like flow 2, but its caller has shed the lower half
  flows.record_start(2, 1s);
  flows.update();
  CHECK(flows.fair_priority(1, .6) == doctest::Approx(.9));
  CHECK(flows.fair_priority(2, .9) == doctest::Approx(.9));
  CHECK(flows.fair_priority(3, .9) == doctest::Approx(.9));
}

TEST_CASE("old traffic no longer counts toward a flow's share") {
  fair_share flows;
  send(flows, 1, 10s);
  flows.record_arrival(2, 1s, .5, start_time + 1min);
  flows.update();
  CHECK(flows.fraction_of(1) == 0);
}
