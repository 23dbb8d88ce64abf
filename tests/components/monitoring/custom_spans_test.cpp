// Tests for exporting custom spans and for the tracing options. framework/docs/guides/custom-metrics.md shows
// parts of this file.
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/troupe.hpp>

#include "collector.hpp"
#include "core/api/lab.hpp"
#include "custom_metrics.troupe.hpp"

namespace guides::custom_metrics {

class pricing_service final : public PricingService {
 public:
  explicit pricing_service(troupe::client<Pricing> rates) : rates_(std::move(rates)) {}

  troupe::task<double> quote(troupe::context& ctx, std::string currency, std::uint32_t cents) override {
    ctx.set_span_attribute("shop.currency", currency);

    auto span = ctx.start_span("convert");
    span.set_attribute("shop.cents", cents);
    const auto rate = co_await rates_.rate(ctx, currency).parent_span(span).result();
    if (!rate) {
      span.set_error(rate.error().message);
      throw troupe::call_failed(rate.error());
    }
    const auto rounding = span.start_span("round");
    co_return *rate* cents / 100;
  }

  troupe::task<double> rate(troupe::context&, std::string currency) override {
    if (currency != "EUR") throw troupe::application_error(troupe::code::not_found, "unknown currency");
    co_return 1;
  }

  troupe::task<> watch(troupe::context& ctx, troupe::sink<std::string> currencies) override {
    ctx.set_span_attribute("early", true);
    ctx.set_span_attribute("rpc.system", "forged");
    co_await currencies.open();
    ctx.set_span_attribute("late", true);
    const auto span = ctx.start_span("poll");
    (void)co_await rates_.rate(ctx, "EUR").result();
  }

 private:
  troupe::client<Pricing> rates_;
};

class broadcasting_service final : public PricingService {
 public:
  troupe::task<double> quote(troupe::context& ctx, std::string, std::uint32_t) override {
    const auto span = ctx.start_span("refresh");
    (void)co_await ctx.client<Pricing>().rate(ctx, "EUR").parent_span(span).broadcast().result();
    co_return 0;
  }
};

struct pricing_fixture {
  using json = nlohmann::json;

  troupe::client<Pricing> start() {
    options.gateway.otlp_endpoint = collector.url();
    server.emplace(options);
    server->host<pricing_service>({}, server->client<Pricing>());
    server->mark_ready();
    return server->client<Pricing>();
  }
  /// Stops the node, which exports its remaining spans.
  void stop() {
    server.reset();
    spans = collector.spans();
  }
  /// Returns the only span with this name and kind.
  json find(const std::string& name, int kind) const {
    std::vector<json> found;
    for (const auto& span : spans)
      if (span.at("name") == name && span.at("kind") == kind) found.push_back(span);
    REQUIRE_MESSAGE(found.size() == 1, name);
    return found[0];
  }
  static json attribute(const json& object, const std::string& key) {
    json value;
    for (const auto& entry : object.at("attributes"))
      if (entry.at("key") == key) value = entry.at("value").begin().value();
    return value;
  }

  static constexpr int internal_kind = 1, server_kind = 2, client_kind = 3;
  fake_collector collector;
  troupe::node_options options = [] {
    auto sample_all = lab::options_of("pricing-1");
    sample_all.tracing.sample_ratio = 1;
    return sample_all;
  }();
  std::optional<troupe::node> server;
  std::vector<json> spans;
};

TEST_CASE_FIXTURE(pricing_fixture, "custom spans are exported with their parents and attributes") {
  REQUIRE(start().quote("EUR", 250).result().wait());
  stop();
  const auto request = find("shop.Pricing/quote", server_kind);
  const auto convert = find("convert", internal_kind);
  CHECK(attribute(request, "shop.currency") == "EUR");
  CHECK(attribute(convert, "shop.cents") == "250");
  CHECK(!convert.contains("status"));
  CHECK(convert.at("parentSpanId") == request.at("spanId"));
  CHECK(find("round", internal_kind).at("parentSpanId") == convert.at("spanId"));
  CHECK(find("shop.Pricing/rate", client_kind).at("parentSpanId") == convert.at("spanId"));
  CHECK(spans.size() == 6);
  for (const auto& span : spans) CHECK(span.at("traceId") == request.at("traceId"));
}

TEST_CASE_FIXTURE(pricing_fixture, "the calls of a broadcast are children of its parent span") {
  options.gateway.otlp_endpoint = collector.url();
  server.emplace(options);
  server->host<broadcasting_service>();
  server->mark_ready();
  REQUIRE(server->client<Pricing>().quote("EUR", 250).result().wait());
  stop();
  CHECK(find("shop.Pricing/rate", client_kind).at("parentSpanId") ==
        find("refresh", internal_kind).at("spanId"));
}

TEST_CASE_FIXTURE(pricing_fixture, "a custom span is exported with its error") {
  REQUIRE(!start().quote("XYZ", 250).result().wait());
  stop();
  CHECK(find("convert", internal_kind).at("status") == json{{"code", 2}, {"message", "unknown currency"}});
}

TEST_CASE_FIXTURE(pricing_fixture, "after a stream has started, spans and calls join the server span") {
  {
    auto stream = start().watch().result().wait();
    REQUIRE(stream);
    CHECK(!stream.next().wait());
  }
  stop();
  const auto request = find("shop.Pricing/watch", server_kind);
  CHECK(attribute(request, "early") == true);
  CHECK(attribute(request, "late").is_null());
  CHECK(attribute(request, "rpc.system") == "troupe");
  CHECK(find("poll", internal_kind).at("parentSpanId") == request.at("spanId"));
  CHECK(find("shop.Pricing/rate", client_kind).at("parentSpanId") == request.at("spanId"));
}

TEST_CASE_FIXTURE(pricing_fixture, "a trace that is not sampled exports no custom spans") {
  options.tracing.sample_ratio = 0;
  const auto pricing = start();
  for (int i = 0; i < 100; ++i) REQUIRE(pricing.quote("EUR", 250).result().wait());
  stop();
  for (const auto& span : spans) CHECK(span.at("name").get<std::string>().starts_with("shop.Pricing/"));
}

TEST_CASE_FIXTURE(pricing_fixture, "the collector receives the configured headers and resource attributes") {
  options.tracing.otlp_headers = "Authorization=Bearer%20abc==, x-team = shop";
  options.tracing.service_name = "checkout";
  options.tracing.resource_attributes = "service.name=other,service.namespace=retail,region=eu%2Cwest";
  REQUIRE(start().rate("EUR").result().wait());
  stop();
  CHECK(collector.last_head().find("\r\nAuthorization: Bearer abc==\r\nx-team: shop\r\n") !=
        std::string::npos);
  const auto resource = json::parse(collector.bodies().at(0))["resourceSpans"][0]["resource"];
  CHECK(attribute(resource, "service.name") == "checkout");
  CHECK(attribute(resource, "service.namespace") == "retail");
  CHECK(attribute(resource, "service.instance.id") == "pricing-1");
  CHECK(attribute(resource, "region") == "eu,west");
}

TEST_CASE_FIXTURE(pricing_fixture,
                  "a node does not start if it cannot read the collector's root certificates") {
  options.tracing.otlp_certificate_authority = "/nonexistent/ca.pem";
  CHECK_THROWS_WITH_AS(start(), doctest::Contains("tracing.otlp_certificate_authority"), troupe::start_error);
}

}  // namespace guides::custom_metrics
