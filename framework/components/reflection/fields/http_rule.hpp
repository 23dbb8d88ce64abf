// Reads the HTTP routes that a method declares with `$Troupe.http`, or has kept from its .proto file. The
// code generator and the gateway use the same checks. See framework/docs/guides/http-routes.md.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.h>

#include <troupe/result.hpp>

#include "reflection/fields/path_template.hpp"

namespace troupe::reflection {

/// A field of a method's parameters or results, at any depth.
struct named_field {
  std::string name;                              // as the rule or the client has spelled it: "book.name"
  std::vector<capnp::StructSchema::Field> path;  // outermost first; empty for the struct itself

  /// Returns true if both are the same field, or if one contains the other.
  bool overlaps(const named_field& other) const;
};

/// Looks up a dotted `name`. In an imported message, it may have the spelling of the .proto file, and leaves
/// out the names of oneofs.
std::optional<named_field> find_named_field(capnp::StructSchema type, std::string_view name);
/// Returns true if text in a URL or a header can stand for a value of `type`.
bool has_text_form(capnp::Type type);

/// The fields of a body that is passed on as it is.
struct raw_body {
  std::optional<named_field> data, content_type;
};

struct http_rule {
  std::string text;  // such as "GET /orders/{order}"
  std::string verb;
  path_template path;

  std::vector<named_field> variables{};  // those of `path`
  struct header {
    std::string name;  // in lowercase
    named_field field;
  };
  std::vector<header> headers{};
  std::optional<named_field> body{};  // empty if the request has none
  /// Set unless the request's body is JSON. For a request stream, it has no fields.
  std::optional<raw_body> raw_request{};

  named_field response{};
  /// Set unless the response is JSON. A response stream has these fields in its results, and `raw_item` in
  /// its items. An item without fields is the bytes themselves.
  std::optional<raw_body> raw_response{};
  raw_body raw_item{};

  /// Returns true if the path, a header or the body sets `field`, so that the query cannot.
  bool binds(const named_field& field) const;
};

/// Returns true if a request could be meant for either rule. Within one service, the more specific path
/// applies. Different services must not share any path, or one could take the other's requests.
inline bool are_in_conflict(const http_rule& first, const http_rule& second, bool is_same_service) {
  return first.verb == second.verb && first.path.overlaps(second.path) &&
         (!is_same_service || first.path.rank() == second.path.rank());
}

/// The routes of `$Troupe.http`, or those that an import has kept from `google.api.http`.
enum class route_source : bool { declared, imported };

/// Returns one entry for each such route of `method`: its rule, or an `invalid_argument` that describes its
/// mistake. Throws `kj::Exception` only if the schema is malformed.
std::vector<result<http_rule>> read_http_rules(capnp::InterfaceSchema::Method method, route_source source);

}  // namespace troupe::reflection
