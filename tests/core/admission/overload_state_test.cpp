// Tests when an overloaded queue stops shedding to retest its load.
#include "admission/overload_state.hpp"

#include <doctest/doctest.h>

namespace troupe::admission {

TEST_CASE("a queue sheds for at least a second before its first retest, wherever the period ends") {
  for (time_point first_miss{100s}; first_miss < time_point{110s}; first_miss += 100ms) {
    overload_state state(0s);
    state.on_miss(3s, first_miss);
    for (time_point now = first_miss; now < first_miss + 1s; now += 50ms) {
      state.on_rejection(now);
      state.update(50, true, now);
      REQUIRE(state.is_strict_for(3s));
    }
  }
}

}  // namespace troupe::admission
