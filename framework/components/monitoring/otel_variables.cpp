// Translates OpenTelemetry's standard environment variables into node options.
//
// As the specification requires, an empty variable counts as unset, enumerated values are case-insensitive,
// and an invalid value is ignored with a warning.
// Source: https://opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables and
// https://opentelemetry.io/docs/specs/otel/protocol/exporter.
#include <string_view>
#include <utility>

#include "base/redaction.hpp"
#include "base/strings.hpp"
#include "base/url.hpp"
#include "node/admin/http_extensions.hpp"
#include "node/config/options.hpp"

namespace troupe {

namespace {

struct otel_variable {
  std::string name;
  std::string value;

  /// Returns the value in lower case and without spaces.
  std::string keyword() const {
    auto text = strings::to_lower(value);
    std::erase(text, ' ');
    return text;
  }
  /// Returns true if the value is a comma-separated list that contains `item`.
  bool lists(const std::string& item) const {
    return ("," + keyword() + ",").find("," + item + ",") != std::string::npos;
  }
  std::string describe() const { return name + " is '" + redact(value) + "'"; }
};

/// Returns the URL for traces below the base URL of a collector.
std::string append_traces_path(std::string_view base_url) {
  auto path = without_query(base_url);
  const auto query = base_url.substr(path.size());
  if (path.ends_with('/')) path.remove_suffix(1);
  return std::string(path) + "/v1/traces" + std::string(query);
}

class otel_translator {
 public:
  otel_translator(node_options& options, const variable_reader& read) : options_(options), read_(read) {}

  std::vector<std::string> translate() && {
    if (is_sdk_disabled()) {
      options_.gateway.otlp_endpoint.clear();
      return {};
    }
    set_option("service_name", get("OTEL_SERVICE_NAME"));
    set_option("resource_attributes", get("OTEL_RESOURCE_ATTRIBUTES"));
    set_option("otlp_headers", get("OTEL_EXPORTER_OTLP_TRACES_HEADERS", "OTEL_EXPORTER_OTLP_HEADERS"));
    set_option("otlp_certificate_authority",
               get("OTEL_EXPORTER_OTLP_TRACES_CERTIFICATE", "OTEL_EXPORTER_OTLP_CERTIFICATE"));
    set_timeout();
    set_sample_ratio();
    if (is_export_disabled())
      options_.gateway.otlp_endpoint.clear();
    else
      set_endpoint();
    return std::move(warnings_);
  }

 private:
  otel_variable get(const std::string& name) const { return {name, read_(name)}; }
  /// Returns the variable `name` if it is set, and otherwise the variable `fallback`.
  otel_variable get(const std::string& name, const std::string& fallback) const {
    return get(read_(name).empty() ? fallback : name);
  }
  void warn(std::string message) { warnings_.push_back(std::move(message)); }

  /// Sets an option of the section `tracing`, unless `variable` is empty or invalid.
  void set_option(const std::string& option_name, const otel_variable& variable) {
    if (variable.value.empty()) return;
    const auto full_name = "tracing." + option_name;
    auto changed = options_.tracing;
    auto status = tracing_option_list().find(full_name)->set(&changed, variable.value, full_name);
    if (status) status = validate_tracing_options(changed);
    if (!status) return warn("ignoring " + variable.name + ": " + status.error().message);
    options_.tracing = std::move(changed);
  }

  void set_timeout() {
    auto millis = get("OTEL_EXPORTER_OTLP_TRACES_TIMEOUT", "OTEL_EXPORTER_OTLP_TIMEOUT");
    if (millis.value.empty()) return;
    if (millis.value.find_first_not_of("0123456789") != std::string::npos)
      return warn(millis.describe() + ", which is ignored; set it to a number of milliseconds");
    // The value 0 means no limit, so use the option's maximum.
    millis.value = millis.value == "0" ? "1h" : millis.value + "ms";
    set_option("otlp_timeout", millis);
  }

  /// Only the node that starts a trace decides whether it is sampled, so every sampler is parent-based.
  void set_sample_ratio() {
    constexpr std::string_view prefix = "parentbased_";
    const auto sampler = get("OTEL_TRACES_SAMPLER");
    auto kind = sampler.keyword();
    if (kind.empty()) return;
    if (kind.starts_with(prefix)) kind.erase(0, prefix.size());
    if (kind != "always_on" && kind != "always_off" && kind != "traceidratio")
      return warn(sampler.describe() +
                  ", which is not supported and is ignored; use parentbased_traceidratio instead");
    options_.tracing.sample_ratio = kind == "always_off" ? 0 : 1;
    if (kind == "traceidratio") set_option("sample_ratio", get("OTEL_TRACES_SAMPLER_ARG"));
  }

  bool is_sdk_disabled() {
    const auto disabled = get("OTEL_SDK_DISABLED");
    const auto flag = disabled.keyword();
    if (!flag.empty() && flag != "true" && flag != "false")
      warn(disabled.describe() + ", which is ignored; set it to true or false");
    return flag == "true";
  }

  bool is_export_disabled() {
    // A sample ratio of 0 is not enough for this sampler, because failed and slow calls are always exported.
    if (get("OTEL_TRACES_SAMPLER").keyword() == "always_off") return true;
    const auto exporter = get("OTEL_TRACES_EXPORTER");
    if (exporter.value.empty() || exporter.lists("otlp")) return false;
    if (!exporter.lists("none"))
      warn(exporter.describe() + ", which is not supported, so spans are not exported; set it to otlp");
    return true;
  }

  void set_endpoint() {
    auto url = get("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "OTEL_EXPORTER_OTLP_ENDPOINT");
    if (url.value.empty() && options_.gateway.otlp_endpoint.empty() &&
        get("OTEL_TRACES_EXPORTER").lists("otlp"))
      url = {"OTEL_TRACES_EXPORTER", "http://localhost:4318"};
    if (url.value.empty()) return;
    const auto ignore = [&](const std::string& reason) { warn("ignoring " + url.name + ": " + reason); };
    const auto protocol = get("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL", "OTEL_EXPORTER_OTLP_PROTOCOL");
    if (protocol.keyword() == "grpc")
      return ignore(protocol.describe() +
                    ", which is not supported; use http/json and the collector's HTTP port, usually 4318");
    if (!parse_http_url(url.value) || url.value.find('@') != std::string::npos)
      return ignore("it must be a URL without a user name or password, such as http://127.0.0.1:4318");
    if (!protocol.value.empty() && protocol.keyword() != "http/json")
      warn(protocol.describe() +
           ", which is not supported; spans are sent as http/json, which collectors accept on the same port");
    options_.gateway.otlp_endpoint =
        url.name == "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT" ? url.value : append_traces_path(url.value);
  }

  node_options& options_;
  const variable_reader& read_;
  std::vector<std::string> warnings_;
};

}  // namespace

std::vector<std::string> apply_otel_variables(node_options& options, const variable_reader& read) {
  return otel_translator(options, read).translate();
}

}  // namespace troupe
