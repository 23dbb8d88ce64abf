// A trace, as headers of HTTP spell it.
#include <cmath>

#include <doctest/doctest.h>

#include <troupe/rpc/trace_context.hpp>

using namespace troupe::rpc;

TEST_CASE("a trace is written as a traceparent header") {
  const trace_context some{0x0123456789abcdef, 0xfedcba9876543210, 0xf, 0x1a};
  CHECK(some);
  CHECK(some.traceparent() == "00-0123456789abcdeffedcba9876543210-000000000000000f-1a");
}

TEST_CASE("a trace is one by its id, whatever its span") {
  CHECK_FALSE(trace_context{.span = 7});
  CHECK(trace_context{.high = 1});
  CHECK(trace_context{.low = 1});
}

TEST_CASE("a traceparent from outside is read, and nonsense is none") {
  const std::string text = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  const auto said = trace_context::parse(text);
  REQUIRE(said);
  CHECK(said->high == 0x0af7651916cd43dd);
  CHECK(said->traceparent() == text);
  CHECK(trace_context::parse_id(said->id()) == trace_context{.high = said->high, .low = said->low});
  CHECK_FALSE(trace_context::parse_id(said->id() + "0"));
  CHECK(trace_context::parse("cc" + text.substr(2) + "-more"));
  for (const std::string& bad : {std::string(), text.substr(1), "ff" + text.substr(2), text + "x",
                                 "00-" + std::string(32, '0') + text.substr(35), "00_" + text.substr(3),
                                 text.substr(0, 36) + "b7ad6b716920333g-01"})
    CHECK_FALSE(trace_context::parse(bad));
}

TEST_CASE("levels are even, the same for all calls of a trace, and change with time") {
  constexpr int count = 10'000;
  double sum = 0;
  int below_a_tenth = 0, as_before = 0;
  for (std::uint64_t i = 1; i <= count; ++i) {
    const trace_context one{.high = 7, .low = i, .span = i}, next_call{.high = 7, .low = i, .span = ~i};
    const double level = one.shedding_priority(1600);
    REQUIRE(level == next_call.shedding_priority(1615));
    sum += level;
    below_a_tenth += level < .1;
    as_before += std::abs(one.shedding_priority(1616) - level) < .1;
  }
  CHECK(sum / count == doctest::Approx(.5).epsilon(.02));
  CHECK(below_a_tenth == doctest::Approx(.1 * count).epsilon(.1));
  CHECK(as_before < count / 4);
  CHECK(trace_context{}.shedding_priority(0) == 1);
}
