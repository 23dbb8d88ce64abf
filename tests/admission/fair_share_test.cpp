#include "admission/fair_share.hpp"

#include <doctest/doctest.h>

using namespace troupe;
using admission::fair_share;

TEST_CASE("a flow may use what the smaller flows leave") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 10ms, now);
  flows.record_arrival(2, 400ms, now);
  flows.record_arrival(3, 9590ms, now);
  flows.record_start(1s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(1));
  CHECK_FALSE(flows.is_exceeded_by(2));  // more than a third, but less than half of the rest
  CHECK(flows.is_exceeded_by(3));
  CHECK_FALSE(flows.is_exceeded_by(4));
  CHECK(flows.dominates(3, now));
  CHECK_FALSE(flows.dominates(3, now + 3s));  // the others have stopped
  CHECK(flows.fraction_of(3) == doctest::Approx(0.959));
}

TEST_CASE("no flow exceeds its share if all work is executed") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 1s, now);
  flows.record_arrival(2, 8s, now);
  flows.record_start(9s);
  flows.update();
  CHECK_FALSE(flows.is_exceeded_by(2));
}

TEST_CASE("old traffic is forgotten") {
  fair_share flows;
  const time_point now{1000s};
  flows.record_arrival(1, 10s, now);
  flows.record_arrival(2, 1s, now + 1min);
  flows.update();
  CHECK(flows.fraction_of(1) == 0);
}
