// Tests for recording custom spans. tests/components/monitoring/custom_spans_test.cpp tests their export.
#include "api/tracer.hpp"

#include <cstdint>
#include <memory>
#include <stdexcept>
#include <string>

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a span without a request starts a new trace, which is sampled at the configured ratio") {
  const auto spans = std::make_shared<tracer>(1, 0.1, std::make_shared<runtime::batch_signal>());
  for (int i = 0; i < 10'000; ++i) {
    const auto root = spans->start_span("refresh", {});
    REQUIRE(rpc::trace_context::parse(root.trace().traceparent()) == root.trace());
    REQUIRE(root.is_recording() == root.trace().is_sampled());
  }
  const auto recorded = spans->since(0, tracer::capacity);
  CHECK(recorded.size() > 900);
  CHECK(recorded.size() < 1100);
  CHECK(recorded[0].trace.span == 0);
  CHECK(recorded[0].trace.id() != recorded[1].trace.id());
}

TEST_CASE("a span does not record if the node exports nothing, but still propagates the trace") {
  const auto spans = std::make_shared<tracer>(1, 1, nullptr);
  const rpc::trace_context request{.high = 1, .low = 2, .span = 3, .flags = 1};
  auto parent = spans->start_span("parent", rpc::trace_position::of_request(request));
  parent.set_attribute("key", 1);
  CHECK(!parent.start_span("child").is_recording());
  CHECK(parent.start_span("child").trace().id() == request.id());
  parent.end();
  CHECK(spans->since(0, 10).empty());
}

TEST_CASE("a span ends exactly once, and fails if an exception ends it") {
  const auto spans = std::make_shared<tracer>(1, 1, std::make_shared<runtime::batch_signal>());
  try {
    auto current = spans->start_span("first", {});
    current = spans->start_span("second", {});
    auto third = current.start_span("third");
    third.end();
    third.set_error("too late");
    throw std::runtime_error("failure");
  } catch (const std::runtime_error&) {
    CHECK(spans->since(0, 10).size() == 3);
  }
  for (const auto& span : spans->since(0, 10))
    CHECK(span.error_message.has_value() == (span.name == "second"));
}

TEST_CASE("the attributes of a span and the number of buffered spans are bounded") {
  const auto spans = std::make_shared<tracer>(1, 1, std::make_shared<runtime::batch_signal>());
  const std::string huge(100'000, 'x');
  auto span = spans->start_span(huge, {});
  for (int i = 0; i < 40; ++i) span.set_attribute(std::to_string(i), 0.5);
  span.set_attribute("0", huge);
  span.end();
  const auto recorded = spans->since(0, 1).at(0);
  CHECK(recorded.name.size() == 128);
  CHECK(recorded.attributes.entries.size() == 32);
  CHECK(recorded.attributes.dropped == 8);
  CHECK(std::get<std::string>(recorded.attributes.entries[0].second).size() == 1024);

  for (std::size_t i = 0; i < tracer::capacity; ++i) spans->start_span("more", {}).end();
  CHECK(spans->since(0, 1).at(0).sequence == 2);
}
