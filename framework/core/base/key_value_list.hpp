// Parses lists such as "region=eu,team=a%2Cb", the format of OpenTelemetry's environment variables.
// Source: https://opentelemetry.io/docs/specs/otel/protocol/exporter, "Specifying headers via environment
// variables".
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/result.hpp>

namespace troupe {

using key_value_list = std::vector<std::pair<std::string, std::string>>;

/// Splits `text` into entries, trims the whitespace around keys and values, and percent-decodes both. Skips
/// empty entries. If a key is repeated, its last value applies. Returns `invalid_argument` if an entry is
/// malformed. The message does not quote the input, which may be secret.
result<key_value_list> parse_key_value_list(std::string_view text);

/// Like `parse_key_value_list`, but also rejects an entry that is not a valid HTTP header, or that would
/// change how a request is framed, routed or decoded, such as Content-Length.
result<key_value_list> parse_header_list(std::string_view text);

}  // namespace troupe
