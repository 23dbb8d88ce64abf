#include "monitoring/otlp.hpp"

#include <array>
#include <charconv>
#include <cmath>
#include <string_view>

#include <troupe/ids.hpp>

#include "base/json_writer.hpp"
#include "base/url.hpp"

namespace troupe::telemetry {

namespace {

std::string double_json(double number) {
  // Protobuf's JSON mapping encodes these values as strings.
  if (std::isnan(number)) return json_string("NaN");
  if (std::isinf(number)) return json_string(number > 0 ? "Infinity" : "-Infinity");
  std::array<char, 32> digits{};
  return {digits.data(), std::to_chars(digits.data(), digits.data() + digits.size(), number).ptr};
}

std::string attribute_json(const std::pair<std::string, span::value>& attribute) {
  const auto& [key, value] = attribute;
  json_object typed;
  if (const auto* const text = std::get_if<std::string>(&value)) typed.add("stringValue", *text);
  // Protobuf's JSON mapping encodes 64-bit integers as strings.
  else if (const auto* const number = std::get_if<std::int64_t>(&value))
    typed.add("intValue", std::to_string(*number));
  else if (const auto* const flag = std::get_if<bool>(&value))
    typed.add_json("boolValue", *flag ? "true" : "false");
  else
    typed.add_json("doubleValue", double_json(std::get<double>(value)));
  return json_object().add("key", key).add_json("value", typed.text()).text();
}

std::string span_json(const span& source) {
  json_object json;
  json.add("traceId", source.trace.id()).add("spanId", to_hex(source.id));
  if (source.trace.span != 0) json.add("parentSpanId", to_hex(source.trace.span));
  json.add("name", source.name);
  json.add_json("kind", std::to_string(static_cast<int>(source.span_kind)));
  json.add("startTimeUnixNano", std::to_string(source.start_micros * 1000));
  json.add("endTimeUnixNano", std::to_string(source.end_micros * 1000));
  json.add_json("attributes", json_array(source.attributes, attribute_json));
  if (source.dropped_attributes > 0)
    json.add_json("droppedAttributesCount", std::to_string(source.dropped_attributes));
  if (const auto& link = source.link)
    json.add_json(
        "links",
        json_array({json_object().add("traceId", link.id()).add("spanId", to_hex(link.span)).text()}));
  if (source.failed) {
    constexpr std::string_view status_error = "2";
    json.add_json("status",
                  json_object().add_json("code", status_error).add("message", source.error_message).text());
  }
  return json.text();
}

}  // namespace

std::string encode_otlp(const std::vector<span>& spans, const span_origin& origin) {
  json_object resource, scope_spans, resource_spans;
  resource.add_json("attributes", json_array(origin, attribute_json));
  scope_spans.add_json("scope", R"({"name":"troupe"})").add_json("spans", json_array(spans, span_json));
  resource_spans.add_json("resource", resource.text());
  resource_spans.add_json("scopeSpans", json_array({scope_spans.text()}));
  return json_object().add_json("resourceSpans", json_array({resource_spans.text()})).text();
}

std::string traces_url(const std::string& url) {
  const auto base = without_query(url);
  const auto parts = parse_http_url(base);
  if (!parts || parts->target.size() > 1) return url;
  return std::string(parts->origin) + "/v1/traces" + url.substr(base.size());
}

}  // namespace troupe::telemetry
