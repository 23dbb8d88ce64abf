// Tests `trace_context`: the W3C traceparent header format, and the load-shedding priority that is derived
// from the trace ID.
#include <cmath>

#include <doctest/doctest.h>

#include <troupe/trace_context.hpp>

using namespace troupe::rpc;

TEST_CASE("a trace context is formatted as a traceparent header") {
  const trace_context trace{0x0123456789abcdef, 0xfedcba9876543210, 0xf, 0x1a};
  CHECK(trace);
  CHECK(trace.traceparent() == "00-0123456789abcdeffedcba9876543210-000000000000000f-1a");
}

TEST_CASE("a trace context is valid if its trace ID is nonzero regardless of its span") {
  CHECK_FALSE(trace_context{.span = 7});
  CHECK(trace_context{.high = 1});
  CHECK(trace_context{.low = 1});
}

TEST_CASE("a valid traceparent header is parsed and a malformed one is rejected") {
  const std::string text = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
  const auto parsed = trace_context::parse(text);
  REQUIRE(parsed);
  CHECK(parsed->high == 0x0af7651916cd43dd);
  CHECK(parsed->traceparent() == text);
  CHECK(trace_context::parse_id(parsed->id()) == trace_context{.high = parsed->high, .low = parsed->low});
  CHECK_FALSE(trace_context::parse_id(parsed->id() + "0"));
  CHECK(trace_context::parse("cc" + text.substr(2) + "-more"));
  for (const std::string& malformed : {std::string(), text.substr(1), "ff" + text.substr(2), text + "x",
                                       "00-" + std::string(32, '0') + text.substr(35), "00_" + text.substr(3),
                                       text.substr(0, 36) + "b7ad6b716920333g-01"})
    CHECK_FALSE(trace_context::parse(malformed));
}

TEST_CASE("shedding priorities are uniform and equal within a trace and change over time") {
  constexpr int count = 10'000;
  double sum = 0;
  int below_a_tenth = 0, similar_after_rotation = 0;
  for (std::uint64_t i = 1; i <= count; ++i) {
    const trace_context first_call{.high = 7, .low = i, .span = i},
        next_call{.high = 7, .low = i, .span = ~i};
    const double priority = first_call.shedding_priority(1600);
    REQUIRE(priority == next_call.shedding_priority(1615));
    sum += priority;
    below_a_tenth += priority < .1;
    similar_after_rotation += std::abs(first_call.shedding_priority(1616) - priority) < .1;
  }
  CHECK(sum / count == doctest::Approx(.5).epsilon(.02));
  CHECK(below_a_tenth == doctest::Approx(.1 * count).epsilon(.1));
  CHECK(similar_after_rotation < count / 4);
  CHECK(trace_context{}.shedding_priority(0) == 1);
}

TEST_CASE("every node agrees with the sampling decision of the node that started a trace") {
  using troupe::rpc::trace_context;
  for (std::uint64_t i = 1; i <= 1000; ++i) {
    const auto low = troupe::mix(i);
    CHECK(!trace_context::start(1, low, 0).is_sampled());
    CHECK(trace_context::start(1, low, 1).is_sampled());
    CHECK(trace_context::start(1, low, 1. / 64).is_sampled() == (low % 64 == 0));
  }
}
