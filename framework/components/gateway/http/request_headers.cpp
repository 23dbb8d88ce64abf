#include "gateway/http/request_headers.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <troupe/method_traits.hpp>

#include "base/glob.hpp"
#include "base/rpc/metadata.hpp"
#include "base/strings.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/jwt/jwt_verifier.hpp"

namespace troupe::gateway {

namespace {

constexpr std::string_view metadata_prefix = "troupe-meta-";
constexpr std::size_t max_baggage_bytes = 8192;  // the limit in the W3C Baggage specification
constexpr duration max_client_timeout = std::chrono::hours(24 * 365);

/// Headers that carry credentials or belong to a protocol. They become metadata only if the operator names
/// them exactly, so that a pattern such as "*" does not pass them on to handlers.
constexpr std::array<std::string_view, 20> reserved_headers = {
    "accept*", "authorization",  "connect*",      "content-*",
    "cookie",  "expect",         "forwarded",     "grpc-*",
    "host",    "http2-settings", "keep-alive",    "proxy-*",
    "te",      "traceparent",    "trailer",       "transfer-encoding",
    "upgrade", "user-agent",     "x-forwarded-*", "x-grpc-web"};
/// `parse_call_options` turns these headers into metadata for every gateway.
constexpr std::array<std::string_view, 3> standard_metadata = {"baggage", "idempotency-key", "tracestate"};

/// Returns `digits` times `unit`, or nullopt unless `digits` consists of 1 to `max_digits` digits.
std::optional<duration> parse_timeout_value(std::string_view digits, std::size_t max_digits, duration unit) {
  const auto count = strings::parse_number<std::uint64_t>(digits);
  if (!count || digits.size() > max_digits) return std::nullopt;
  return unit * std::min(static_cast<duration::rep>(*count), max_client_timeout / unit);
}

bool is_reserved(std::string_view key) {
  return std::ranges::any_of(reserved_headers, [key](auto pattern) { return glob_matches(pattern, key); });
}

bool is_allowed_metadata(std::string_view key, const options& config) {
  if (config.is_outbound) return !rpc::is_protocol_header(key);
  return std::ranges::any_of(config.allowed_metadata, [key](const std::string& listed) {
    const auto pattern = strings::to_lower(listed);
    return pattern == key || (glob_matches(pattern, key) && !is_reserved(key));
  });
}

bool is_plain_metadata(std::string_view name, const options& config, plain_metadata plain) {
  return is_allowed_metadata(name, config) && std::ranges::count(standard_metadata, name) == 0 &&
         (plain == plain_metadata::accepted || is_reserved(name));
}

/// gRPC sends binary values in base64, and a proxy may join several of them with commas.
result<void> add_binary_values(const std::string& key, std::string_view values, metadata_list& metadata) {
  do {
    auto value = decode_base64(std::string(strings::trim(strings::take_until(values, ','))));
    if (!value) return {code::invalid_argument, "the binary metadata '" + key + "' is not valid base64"};
    metadata.emplace_back(key, *std::move(value));
  } while (!values.empty());
  return {};
}

result<void> add_client_metadata(const http::header_list& headers, const options& config,
                                 plain_metadata plain, metadata_list& metadata) {
  std::size_t split_bytes = 0;
  for (const auto& entry : headers) {
    const bool has_prefix =
        entry.name.starts_with(metadata_prefix) && entry.name.size() > metadata_prefix.size();
    if (!has_prefix && !is_plain_metadata(entry.name, config, plain)) continue;
    auto key = entry.name.substr(has_prefix ? metadata_prefix.size() : 0);
    const auto problem = "clients may not set the metadata '" + key + "'";
    if (is_set_from_claim(key, config.jwt))
      return {code::invalid_argument,
              problem + ", which comes from the token; remove the header " + entry.name};
    if (!is_allowed_metadata(key, config))
      return {code::invalid_argument,
              problem + "; remove the header " + entry.name + ", or add the key to gateway.allowed_metadata"};
    if (has_prefix || !rpc::is_binary_key(key)) {
      metadata.emplace_back(std::move(key), entry.value);
      continue;
    }
    // Each comma makes another copy of the key.
    split_bytes += static_cast<std::size_t>(std::ranges::count(entry.value, ',')) * rpc::entry_bytes(key, "");
    if (split_bytes > config.max_header_bytes)
      return {code::resource_exhausted, "the binary metadata '" + key + "' has too many values; send fewer"};
    if (auto added = add_binary_values(key, entry.value, metadata); !added) return added;
  }
  return {};
}

}  // namespace

std::optional<method_path> parse_method_path(std::string_view path) {
  const auto is_name = [](std::string_view segment) {
    return !segment.empty() && segment.front() != '.' && segment.find('/') == std::string_view::npos;
  };
  const auto separator = path.find('/', 1);
  if (!path.starts_with('/') || separator == std::string_view::npos) return std::nullopt;
  const method_path parsed{path.substr(1, separator - 1), path.substr(separator + 1)};
  if (!is_name(parsed.service) || !is_name(parsed.method)) return std::nullopt;
  return parsed;
}

std::string_view remove_path_prefix(std::string_view path, std::string_view prefix) {
  if (path.starts_with(prefix) && path.substr(prefix.size()).starts_with('/'))
    path.remove_prefix(prefix.size());
  return path;
}

std::string media_type_of(const http::header_list& headers) {
  const auto content_type = headers.get("content-type");
  return strings::to_lower(strings::trim(content_type.substr(0, content_type.find(';'))));
}

result<std::optional<duration>> parse_timeout(const http::header_list& headers) {
  if (const auto text = headers.get("grpc-timeout"); !text.empty()) {
    constexpr std::array<duration, 6> units = {1h, 1min, 1s, 1ms, 1us, 1ns};
    if (const auto unit = std::string_view("HMSmun").find(text.back()); unit != std::string_view::npos)
      if (const auto timeout = parse_timeout_value(text.substr(0, text.size() - 1), 8, units[unit]))
        return timeout;
    return error{code::invalid_argument, "invalid grpc-timeout '" + std::string(text) +
                                             "'; it must be at most 8 digits and a unit, such as 250m"};
  }
  const auto text = headers.get("connect-timeout-ms");
  if (text.empty()) return std::optional<duration>();
  if (const auto timeout = parse_timeout_value(text, 10, 1ms); timeout > duration::zero()) return timeout;
  return error{code::invalid_argument,
               "invalid Connect-Timeout-Ms '" + std::string(text) +
                   "'; it must be a positive whole number of milliseconds with at most 10 digits"};
}

result<call_options> parse_call_options(const http::header_list& headers, const options& config,
                                        plain_metadata plain) {
  call_options parsed;
  const auto timeout = parse_timeout(headers);
  if (!timeout) return timeout.error();
  parsed.timeout = *timeout;
  if (const auto traceparent = headers.get("traceparent"); !traceparent.empty())
    // W3C Trace Context requires an invalid header to be ignored.
    parsed.trace = rpc::trace_context::parse(traceparent).value_or(rpc::trace_context{});
  if (auto tracestate = headers.get_combined("tracestate"); parsed.trace && !tracestate.empty())
    parsed.metadata.emplace_back(rpc::trace_state_key, std::move(tracestate));
  auto baggage = headers.get_combined("baggage");
  if (baggage.size() > max_baggage_bytes)
    return error{code::invalid_argument,
                 "the header baggage exceeds " + std::to_string(max_baggage_bytes) + " bytes; send less"};
  if (!baggage.empty()) parsed.metadata.emplace_back("baggage", std::move(baggage));
  if (const auto key = headers.get("idempotency-key"); !key.empty())
    parsed.metadata.emplace_back(rpc::idempotency_key_metadata, key);
  parsed.last_event_id = headers.get("last-event-id");
  if (const auto added = add_client_metadata(headers, config, plain, parsed.metadata); !added)
    return added.error();
  return parsed;
}

result<void> check_anonymous_key(const metadata_list& metadata) {
  constexpr std::size_t min_bytes = 16;
  for (const auto& [key, value] : metadata)
    if (key == rpc::idempotency_key_metadata && !value.empty() && value.size() < min_bytes)
      return {code::invalid_argument, "the Idempotency-Key of an anonymous client needs at least " +
                                          std::to_string(min_bytes) + " characters, but has " +
                                          std::to_string(value.size()) +
                                          "; send a random value, such as a UUID"};
  return {};
}

bool is_metadata_header(std::string_view name, const options& config) {
  if (name.starts_with(metadata_prefix))
    return is_allowed_metadata(name.substr(metadata_prefix.size()), config);
  return is_plain_metadata(name, config, plain_metadata::accepted);
}

bool is_allowed_host(std::string_view host, const std::vector<std::string>& allowed_hosts) {
  const auto name_end = host.starts_with('[') ? host.find(']') + 1 : host.find(':');
  const auto name = strings::to_lower(host.substr(0, name_end));
  // An attacker can rebind only a name that is in the public DNS.
  constexpr std::array private_suffixes = {".localhost", ".internal", ".svc", ".svc.cluster.local"};
  if (name.find_first_of(".[") == std::string::npos ||
      std::ranges::any_of(private_suffixes, [&](const char* suffix) { return name.ends_with(suffix); }))
    return !name.empty();
  if (std::ranges::any_of(allowed_hosts,
                          [&](const auto& allowed) { return strings::to_lower(allowed) == name; }))
    return true;
  return static_cast<bool>(parse_endpoint(name + ":1"));
}

}  // namespace troupe::gateway
