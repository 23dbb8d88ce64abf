// Spans of traces, as an OpenTelemetry collector gets them.
#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <future>
#include <optional>
#include <string>

#include <doctest/doctest.h>

#include "api/lab.hpp"
#include "collector.hpp"
#include "gateway/http.hpp"
#include "scratch_folder.hpp"
#include "telemetry/exporters/otlp.hpp"
#include "telemetry/exporters/span_collector.hpp"

using namespace troupe;

namespace {

const auto followed = *trace_context::parse("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01");

struct traced {
  traced() {
    lab::host_bench(*served, std::make_shared<lab::notes>());
    served->mark_ready();
  }
  node_options with_traces() const {
    auto options = lab::options_of("traced-1");
    options.gateway.otlp_endpoint = to.url();
    return options;
  }
  std::vector<nlohmann::json> spans(std::size_t at_least) {
    CHECK(lab::eventually([&] { return to.spans().size() >= at_least; }));
    return to.spans();
  }

  collector to;
  std::optional<node> served{with_traces()};
};

std::string attribute(const nlohmann::json& of, const std::string& key) {
  for (const auto& each : of.at("attributes"))
    if (each.at("key") == key) return each.at("value").begin().value().get<std::string>();
  return "";
}

}  // namespace

TEST_CASE_FIXTURE(traced, "a call of a sampled trace is two spans: its caller's, and its server's below it") {
  REQUIRE(served->client<lab::Bench>().echo("x").parent_trace(followed).wait());
  const auto all = spans(2);
  REQUIRE(all.size() == 2);
  const auto& call = all[0];
  const auto& request = all[1];
  for (const auto& each : all) {
    CHECK(each.at("traceId") == "0af7651916cd43dd8448eb211c80319c");
    CHECK(each.at("name") == "lab.Bench/echo");
    CHECK(attribute(each, "rpc.system") == "troupe");
    CHECK(!each.contains("status"));
  }
  CHECK(call.at("parentSpanId") == "b7ad6b7169203331");
  CHECK(call.at("kind") == 3);
  CHECK(attribute(call, "troupe.pick_reason") == "nobody else could take it");
  CHECK(request.at("parentSpanId") == call.at("spanId"));
  CHECK(request.at("kind") == 2);
  const auto micros = [](const nlohmann::json& of, const char* which) {
    return std::stoull(of.at(which).get<std::string>()) / 1000;
  };
  CHECK(micros(call, "startTimeUnixNano") <= micros(request, "startTimeUnixNano") + 1);
  CHECK(micros(request, "endTimeUnixNano") <= micros(call, "endTimeUnixNano") + 1);
  const auto resource = nlohmann::json::parse(to.bodies().at(0))["resourceSpans"][0]["resource"];
  CHECK(attribute(resource, "service.name") == "traced");
  CHECK(attribute(resource, "service.instance.id") == "traced-1");
}

TEST_CASE_FIXTURE(traced, "a failed call is told of though nobody sampled it") {
  REQUIRE(!served->client<lab::Bench>().fail("application").wait());
  const auto all = spans(2);
  for (const auto& each : all) {
    CHECK(each.at("status").at("code") == 2);
    CHECK(each.at("status").at("message") == "NOT_FOUND");
  }
  CHECK(all[0].at("traceId") == all[1].at("traceId"));
}

TEST_CASE_FIXTURE(traced,
                  "spans wait for a collector that is away, and the last ones leave as the node ends") {
  to.answer(503);
  const auto bench = served->client<lab::Bench>();
  REQUIRE(bench.echo("while it is away").parent_trace(followed).wait());
  std::this_thread::sleep_for(1200ms);  // it is asked about once a second
  CHECK(to.spans().empty());
  to.answer(200);
  REQUIRE(bench.echo("the last").parent_trace(followed).wait());
  served.reset();
  CHECK(to.spans().size() == 4);
}

TEST_CASE_FIXTURE(traced, "what is sent is what OpenTelemetry's schema says") {
  if (std::system(
          "python3 -c 'import opentelemetry.proto.collector.trace.v1.trace_service_pb2' 2> /dev/null") != 0) {
    MESSAGE("skipped: this python3 has no opentelemetry-proto");
    return;
  }
  const auto bench = served->client<lab::Bench>();
  REQUIRE(bench.echo("x").parent_trace(followed).wait());
  REQUIRE(!bench.fail("exception").wait());
  const auto count = spans(4).size();
  const scratch_folder here;
  const auto file = here.path() / "sent";
  std::ofstream lines(file);
  for (const auto& each : to.bodies()) lines << each << "\n";
  lines.close();
  const std::string sources = std::getenv("TROUPE_SOURCE_DIR");
  const auto line = "python3 " + sources + "/tests/gateway/check_otlp.py " + file.string();
  FILE* const python = ::popen(line.c_str(), "r");
  REQUIRE(python != nullptr);
  char said[100] = {};
  (void)std::fread(said, 1, sizeof said - 1, python);
  CHECK(::pclose(python) == 0);
  CHECK(std::string(said) == std::to_string(count) + " spans\n");
}

TEST_CASE("a collector URL that the HTTP client rejects does not end the gateway") {
  auto options = lab::options_of("traced-1");
  options.gateway.metrics_listen = "127.0.0.1:0";
  options.gateway.otlp_endpoint = "http://127.0.0.1:1/v1/traces#fragment";
  node served(options);
  lab::host_bench(served, std::make_shared<lab::notes>());
  served.mark_ready();
  REQUIRE(served.client<lab::Bench>().echo("x").parent_trace(followed).wait());
  std::this_thread::sleep_for(1200ms);  // spans are exported about once a second
  CHECK(http::get(*served.metrics_address(), "/live").status == 200);
}

TEST_CASE("during a drain, probes, metrics and trace export work, and new calls are refused") {
  bool by_gateway = false;
  SUBCASE("waiting for a call of the gateway") { by_gateway = true; }
  SUBCASE("waiting for a request from another node") {}
  collector receiver;
  auto options = lab::options_of("traced-1");
  options.gateway.listen = options.gateway.metrics_listen = "127.0.0.1:0";
  options.gateway.otlp_endpoint = receiver.url();
  node served(options);
  const auto notes = std::make_shared<lab::notes>();
  lab::host_bench(served, notes);
  served.mark_ready();
  node caller(lab::options_of("caller", {lab::address_of(served)}));
  auto answered = std::async(std::launch::async, [&] {
    if (!by_gateway)
      return static_cast<bool>(caller.client<lab::Bench>().hold().parent_trace(followed).wait());
    return http::get(*served.gateway_address(), "/lab.Bench/hold",
                     {"traceparent: 00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"})
               .status == 200;
  });
  REQUIRE(lab::eventually([&] { return notes->executed == 1; }));
  auto stopped = std::async(std::launch::async, [&] { served.stop(); });
  for (const auto* port : {served.gateway_address(), served.metrics_address()}) {
    CHECK(lab::eventually([&] { return http::get(*port, "/ready/lab.Bench").status == 503; }));
    CHECK(http::get(*port, "/ready").status == 503);
    CHECK(http::get(*port, "/live").status == 200);
    CHECK(http::get(*port, "/metrics").status == 200);
  }
  const auto refused = http::get(*served.gateway_address(), "/lab.Bench/echo");
  CHECK(refused.status == 503);
  CHECK(refused.body.find("not executed") != std::string::npos);
  notes->release = true;
  CHECK(answered.get());
  stopped.get();
  const auto spans = receiver.spans();
  CHECK(std::count_if(spans.begin(), spans.end(), [](const auto& span) {
          return span.at("name") == "lab.Bench/hold" && span.at("kind") == 2;
        }) == 1);
}

TEST_CASE("a collector's URL gets OTLP's path, unless it has one") {
  CHECK(telemetry::traces_url("http://otel:4318") == "http://otel:4318/v1/traces");
  CHECK(telemetry::traces_url("https://otel/") == "https://otel/v1/traces");
  CHECK(telemetry::traces_url("http://otel/api/traces") == "http://otel/api/traces");
}

TEST_CASE("numbered nodes are one service to those who draw traces") {
  CHECK(group_of("cart-12") == "cart");
  CHECK(group_of("cart") == "cart");
  CHECK(group_of("cart-a1") == "cart-a1");
  CHECK(group_of("7") == "7");
  CHECK(group_of("-7") == "-7");
}
