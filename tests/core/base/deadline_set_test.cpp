#include "base/deadline_set.hpp"

#include <doctest/doctest.h>

using namespace troupe;

namespace {

enum class deadline { probe, resend, count };
constexpr time_point start{};

}  // namespace

TEST_CASE("a deadline that was never set is never due") {
  deadline_set<deadline> deadlines;
  CHECK(deadlines.next() == never);
  CHECK_FALSE(deadlines.is_set(deadline::probe));
  CHECK_FALSE(deadlines.is_due(deadline::probe, start + 24h));
}

TEST_CASE("next returns the earliest deadline") {
  deadline_set<deadline> deadlines;
  deadlines.set(deadline::probe, start + 3s);
  deadlines.set(deadline::resend, start + 1s);
  CHECK(deadlines.next() == start + 1s);
  deadlines.clear(deadline::resend);
  CHECK(deadlines.next() == start + 3s);
}

TEST_CASE("a deadline can be taken only once and only when it is due") {
  deadline_set<deadline> deadlines;
  deadlines.set(deadline::probe, start + 3s);
  CHECK_FALSE(deadlines.take_if_due(deadline::probe, start + 3s - 1ns));
  CHECK(deadlines.take_if_due(deadline::probe, start + 3s));
  CHECK_FALSE(deadlines.take_if_due(deadline::probe, start + 4s));
}

TEST_CASE("set_no_later_than never postpones a deadline") {
  deadline_set<deadline> deadlines;
  deadlines.set_no_later_than(deadline::probe, start + 3s);
  deadlines.set_no_later_than(deadline::probe, start + 5s);
  CHECK(deadlines.at(deadline::probe) == start + 3s);
  deadlines.set_no_later_than(deadline::probe, start + 1s);
  CHECK(deadlines.at(deadline::probe) == start + 1s);
}
