#include <nlohmann/json.hpp>

#include <troupe/base/ids.hpp>
#include "telemetry/exporters/otlp.hpp"

namespace troupe::telemetry {

namespace {

using json = nlohmann::ordered_json;

json attribute(const std::string& key, const span::value& value) {
  json said;
  if (const auto* const text = std::get_if<std::string>(&value))
    said = {{"stringValue", *text}};
  else if (const auto* const number = std::get_if<std::int64_t>(&value))
    said = {{"intValue", std::to_string(*number)}};  // 64 bits are texts in Protobuf's JSON
  else
    said = {{"doubleValue", std::get<double>(value)}};
  return {{"key", key}, {"value", std::move(said)}};
}

json json_of(const span& from) {
  json made = {{"traceId", from.trace.id()}, {"spanId", to_hex(from.id)}};
  if (from.trace.span != 0) made["parentSpanId"] = to_hex(from.trace.span);
  made["name"] = from.name;
  made["kind"] = static_cast<int>(from.what);
  made["startTimeUnixNano"] = std::to_string(from.begin * 1000);
  made["endTimeUnixNano"] = std::to_string(from.end * 1000);
  auto& attributes = made["attributes"] = json::array();
  for (const auto& [key, value] : from.attributes) attributes.push_back(attribute(key, value));
  constexpr int status_error = 2;
  if (from.failed) made["status"] = {{"code", status_error}, {"message", from.problem}};
  return made;
}

}  // namespace

std::string otlp_of(const std::vector<span>& spans, const span_origin& from) {
  json resource =
      json::array({attribute("service.name", from.service), attribute("service.namespace", from.cluster),
                   attribute("service.instance.id", from.node)});
  json all = json::array();
  for (const auto& each : spans) all.push_back(json_of(each));
  const json message = {{"resourceSpans",
                         {{{"resource", {{"attributes", std::move(resource)}}},
                           {"scopeSpans", {{{"scope", {{"name", "troupe"}}}, {"spans", std::move(all)}}}}}}}};
  return message.dump(-1, ' ', false, json::error_handler_t::replace);
}

std::string traces_url(const std::string& url) {
  const auto host = url.find("://") + 3;
  const auto path = url.find('/', host);
  const bool has_path = path != std::string::npos && path + 1 < url.size();
  return has_path ? url : url.substr(0, path) + "/v1/traces";
}

}  // namespace troupe::telemetry
