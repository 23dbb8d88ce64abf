// Normalization of request paths and parsing of queries (RFC 3986).
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::http {

/// Returns the path of a request target in normal form: without the query, and with percent-encoded
/// unreserved characters decoded (RFC 3986, section 6.2.2).
///
/// Returns `invalid_argument` for a path that proxies interpret in different ways, because it could pass a
/// proxy's allowlist and then reach another route. Such a path has a dot segment, a repeated slash, a
/// backslash, a fragment, a control character, an encoded form of any of these, an encoded slash, or a
/// malformed escape.
result<std::string> normalize_path(std::string_view target);

using query_parameters = std::vector<std::pair<std::string, std::string>>;
/// Returns the decoded query parameters of a request target, or `invalid_argument` for a malformed escape.
/// As in HTML forms, '+' stands for a space.
result<query_parameters> parse_query(std::string_view target);

}  // namespace troupe::http
