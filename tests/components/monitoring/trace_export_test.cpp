// Tests for the OTLP exporter and its encoding, without a node.
#include "monitoring/trace_export.hpp"

#include <atomic>
#include <chrono>
#include <limits>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>

#include <doctest/doctest.h>

#include "collector.hpp"
#include "monitoring/otlp.hpp"

namespace troupe::telemetry::trace_export_test {

trace_export_settings settings_for(std::string url) {
  return {.recorded_spans = std::make_shared<runtime::batch_signal>(),
          .url = std::move(url),
          .timeout = 1h,
          .warn = [](const std::string&) {}};
}

span_source one_span_per_read(std::atomic<int>& reads) {
  return [&reads](const telemetry::span_position&, auto on_ready) {
    ++reads;
    on_ready([] { return telemetry::span_batch{.spans = {span()}}; });
  };
}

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
  std::atomic<int> reads{0};
  trace_export_settings settings = settings_for(collector.url());
  settings.collect_spans = [&reads](const telemetry::span_position&, auto on_ready) {
    telemetry::span_batch batch;
    batch.has_more = ++reads == 1;
    if (batch.has_more) batch.spans.emplace_back();
    on_ready([batch] { return batch; });
  };
  const trace_export exporter(settings);
  std::this_thread::sleep_for(1300ms);
  CHECK(reads <= 2);
}

TEST_CASE("full batches wake the exporter, but do not shorten its backoff") {
  fake_collector collector;
  int status = 200;
  SUBCASE("the collector accepts the spans") {}
  SUBCASE("the collector is unavailable") { status = 503; }
  collector.set_response_status(status);
  std::atomic<int> reads{0};
  trace_export_settings settings = settings_for(collector.url());
  settings.collect_spans = one_span_per_read(reads);
  const trace_export exporter(settings);
  // The exporter's timer alone would need 20 s for these reads.
  const auto end = std::chrono::steady_clock::now() + (status == 200 ? 15s : 1s);
  while (reads < 20 && std::chrono::steady_clock::now() < end) {
    settings.recorded_spans->wake();
    std::this_thread::sleep_for(1ms);
  }
  CHECK((status == 200 ? reads >= 20 : reads <= 2));
}

TEST_CASE("the exporter waits for as long as the collector asks") {
  fake_collector collector;
  collector.set_response_status(429);
  std::atomic<int> reads{0};
  trace_export_settings settings = settings_for(collector.url());
  settings.collect_spans = one_span_per_read(reads);
  const trace_export exporter(settings);
  std::this_thread::sleep_for(2500ms);
  CHECK(reads <= 1);
}

TEST_CASE("the exporter logs a failure again only if its status changes") {
  fake_collector collector;
  trace_export_settings settings = settings_for(collector.url());
  settings.collect_spans = [&collector](const telemetry::span_position& since, auto on_ready) {
    collector.set_response_status(since.custom_spans < 2 ? 500 : 401);
    telemetry::span_batch batch{.spans = {span()}, .next_position = since};
    if (since.custom_spans < 4) ++batch.next_position.custom_spans;
    on_ready([batch] { return batch; });
  };
  std::string log;
  settings.warn = [&log](const std::string& line) { log += line; };
  trace_export(settings).stop(1min);
  for (const auto* const text : {"HTTP status 500", "HTTP status 401"}) {
    CHECK(log.find(text) != std::string::npos);
    CHECK(log.find(text) == log.rfind(text));
  }
}

TEST_CASE("a collector that hangs delays a shutdown only for the given time") {
  const auto silent = net::listen_tcp(parse_endpoint("127.0.0.1:0").value()).value();
  trace_export_settings settings = settings_for("http://" + to_string(silent.bound));
  settings.collect_spans = [](const telemetry::span_position&, auto on_ready) {
    telemetry::span_batch batch;
    batch.spans.emplace_back();
    on_ready([batch] { return batch; });
  };
  std::string log;
  settings.warn = [&log](const std::string& line) { log += line; };
  trace_export exporter(settings);
  const auto started = std::chrono::steady_clock::now();
  exporter.stop(100ms);
  CHECK(std::chrono::steady_clock::now() - started < 20s);
  CHECK(log.find("remaining spans") != std::string::npos);
}

TEST_CASE("spans that the collector rejects count as dropped") {
  fake_collector collector;
  collector.set_response_status(400);
  trace_export_settings settings = settings_for(collector.url());
  settings.collect_spans = [](const telemetry::span_position& since, auto on_ready) {
    telemetry::span_batch batch;
    batch.spans.resize(since.custom_spans == 0 ? 3 : 0);
    batch.next_position.custom_spans = 3;
    on_ready([batch] { return batch; });
  };
  std::string log;
  settings.warn = [&log](const std::string& line) { log += line; };
  trace_export(settings).stop(1min);
  CHECK(log.find("dropped about 3 spans") != std::string::npos);
  CHECK(log.find("remaining spans") == std::string::npos);
}

}  // namespace troupe::telemetry::trace_export_test
