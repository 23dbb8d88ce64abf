#include <array>

#include "base/key_value_list.hpp"
#include "node/config/options.hpp"

namespace troupe {

namespace {

constexpr std::array tracing_option_table = {
    option_of<&tracing_options::sample_ratio>(
        "sample_ratio", between(0, 1),
        "The share of the traces started by this node that are sampled. Other nodes follow its decision."),
    option_of<&tracing_options::service_name>(
        "service_name", any_value(),
        "The service.name of exported spans. If empty, it is taken from tracing.resource_attributes, or else "
        "it is the node's name without its numeric suffix."),
    option_of<&tracing_options::resource_attributes>("resource_attributes", any_value(),
                                                     "Attributes that describe this node in exported spans, "
                                                     "as KEY=VALUE,KEY=VALUE with percent-encoding."),
    option_of<&tracing_options::otlp_headers>(
        "otlp_headers", any_value(),
        "HTTP headers for the collector, such as an API key, as NAME=VALUE,NAME=VALUE with percent-encoding. "
        "Prefer the environment variable OTEL_EXPORTER_OTLP_HEADERS, because other users can see a command "
        "line."),
    option_of<&tracing_options::otlp_timeout>("otlp_timeout", between(1ms, 1h),
                                              "The time limit for one request to the collector."),
    option_of<&tracing_options::otlp_certificate_authority>(
        "otlp_certificate_authority", any_value(),
        "The PEM file with the root certificates for an HTTPS collector. If empty, the system's root "
        "certificates are trusted."),
};
static_assert(covers_all_members<tracing_options>(tracing_option_table));

}  // namespace

option_list<tracing_options> tracing_option_list() { return {"tracing", tracing_option_table}; }

result<void> validate_tracing_options(const tracing_options& options) {
  if (const auto attributes = parse_key_value_list(options.resource_attributes); !attributes)
    return {code::invalid_argument,
            "option tracing.resource_attributes is invalid: " + attributes.error().message};
  if (const auto headers = parse_header_list(options.otlp_headers); !headers)
    return {code::invalid_argument, "option tracing.otlp_headers is invalid: " + headers.error().message};
  return tracing_option_list().check(options);
}

}  // namespace troupe
