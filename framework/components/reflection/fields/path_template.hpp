// The path of an HTTP route, such as "/orders/{order}/ticket.csv" or "/v1/{name=shelves/*}:archive".
//
// Source: "Path template syntax" in google/api/http.proto.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::reflection {

/// Returns false if no route can match `path`, because its first segment is reserved for a gateway's own
/// endpoints, or has a dot as the names of services do.
bool is_routable_path(std::string_view path);

struct path_template {
  /// Fails with `invalid_argument` if `text` is malformed, or if it could match a path that is not routable.
  static result<path_template> parse(std::string_view text);

  /// Returns the values of `variables`, still percent-encoded, or nothing if `path` does not match.
  /// REQUIRES: `path` is in normal form; see `http::normalize_path`.
  std::optional<std::vector<std::string>> match(std::string_view path) const;
  /// Returns true if some path matches both templates.
  bool overlaps(const path_template& other) const;
  /// Of two templates that match a path, the one with the lower rank applies: one with an action, and then
  /// the one with the earliest segment that is more specific. Overlapping templates of equal rank are
  /// ambiguous.
  std::string rank() const;

  struct variable {
    std::string name;  // a field, such as "book.name"
    std::size_t first_segment, end_segment;
  };
  std::vector<std::string> segments;  // literals, "*" for one segment, or a final "**" for one or more
  std::string action;                 // such as ":archive", or empty
  std::vector<variable> variables;
};

}  // namespace troupe::reflection
