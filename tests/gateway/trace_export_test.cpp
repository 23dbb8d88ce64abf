// Tests for the OTLP exporter and its encoding, without a node.
#include "gateway/trace_export.hpp"

#include <limits>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include <doctest/doctest.h>
#include <kj/async-io.h>

#include "collector.hpp"
#include "telemetry/exporters/otlp.hpp"

namespace troupe::gateway::trace_export_test {

TEST_CASE("an attribute that is not finite is exported as Protobuf's JSON mapping requires") {
  using limits = std::numeric_limits<double>;
  for (const auto& [number, text] : {std::pair(limits::quiet_NaN(), "NaN"),
                                     {limits::infinity(), "Infinity"},
                                     {-limits::infinity(), "-Infinity"}}) {
    telemetry::span span;
    span.attributes.emplace_back("ratio", number);
    const auto body = nlohmann::json::parse(telemetry::encode_otlp({span}, {}));
    const auto& exported = body["resourceSpans"][0]["scopeSpans"][0]["spans"][0];
    const std::string expected = text;
    CHECK(exported["attributes"][0]["value"]["doubleValue"] == expected);
  }
}

TEST_CASE("the exporter pauses if a full batch was the last one") {
  fake_collector collector;
  int reads = 0;
  node_interface node{.cluster_client = reflection::dynamic_client(nullptr)};
  node.collector.timeout = std::chrono::seconds(10);
  node.warn = [](const std::string&) {};
  node.collect_spans = [&reads](const telemetry::span_position&, auto on_ready) {
    telemetry::span_batch batch;
    batch.has_more = ++reads == 1;
    if (batch.has_more) batch.spans.emplace_back();
    on_ready([batch] { return batch; });
  };
  auto io = kj::setupAsyncIo();
  auto& timer = io.provider->getTimer();
  const kj::HttpHeaderTable table;
  trace_export exporter(timer, io.provider->getNetwork(), table, node, collector.url());
  exporter.run().exclusiveJoin(timer.afterDelay(1300 * kj::MILLISECONDS)).wait(io.waitScope);
  CHECK(reads <= 2);
}

}  // namespace troupe::gateway::trace_export_test
