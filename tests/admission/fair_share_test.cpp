#include "admission/fair_share.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using admission::fair_share;

TEST_CASE("a flow may use the capacity that smaller flows leave unused") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 10ms, .5, now);
  flows.record_arrival(2, 400ms, .5, now);
  flows.record_arrival(3, 9590ms, .5, now);
  flows.record_start(1s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
  // Flows are the callers that share the replica. Flow 2 asks for 400 ms of the 1 s of capacity. That is over
  // a third, but within an equal split (495 ms) of the capacity that flow 1 leaves unused.
  CHECK_FALSE(flows.is_exceeded_by(2));
  CHECK(flows.is_exceeded_by(3));
  CHECK_FALSE(flows.is_exceeded_by(4));
  CHECK(flows.is_dominant(3, now));
  CHECK_FALSE(flows.is_dominant(3, now + 3s));  // the other callers, 1 and 2, have been idle for 3 s
  CHECK(flows.fraction_of(3) == doctest::Approx(0.959));
}

TEST_CASE("only the largest flow exceeds its fair share if all arriving work is executed") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 1s, .5, now);
  flows.record_arrival(2, 8s, .5, now);
  flows.record_start(9s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
  CHECK(flows.is_exceeded_by(2));
}

TEST_CASE("flows above the share have equal work above any fair priority") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 1s, .5, now);
  flows.record_arrival(2, 4s, .5, now);
  flows.record_arrival(3, 2s, .75, now);  // like flow 2, but its caller has shed the lower half
  flows.record_start(1s);
  flows.update();
  CHECK(flows.fair_priority(1, .6) == doctest::Approx(.9));
  CHECK(flows.fair_priority(2, .9) == doctest::Approx(.9));
  CHECK(flows.fair_priority(3, .9) == doctest::Approx(.9));
}

TEST_CASE("old traffic no longer counts toward a flow's share") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 10s, .5, now);
  flows.record_arrival(2, 1s, .5, now + 1min);
  flows.update();
  CHECK(flows.fraction_of(1) == 0);
}
