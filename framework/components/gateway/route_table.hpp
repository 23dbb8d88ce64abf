// The HTTP routes that the exposed methods of all services declare. It does no I/O.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/exposed_service.hpp"
#include "reflection/fields/http_rule.hpp"

namespace troupe::gateway {

struct method_route {
  service_ptr service;
  const reflection::method_view* method;  // owned by `service`
  reflection::http_rule rule;
  bool is_refused = false;  // It conflicts with another route.
};

struct route_match {
  std::shared_ptr<const method_route> route;
  std::vector<std::string> variables;  // percent-encoded
};

/// Immutable, and therefore thread-safe.
class route_table {
 public:
  struct source {
    service_ptr service;
    bool is_serving = true;   // Otherwise it cannot acquire a route that another service declares.
    bool is_retired = false;  // It has not served for long, so it no longer keeps such a route.

    friend bool operator==(const source&, const source&) = default;
  };

  /// If routes of two services conflict, the one that `previous` has served stays, so that a new release
  /// cannot take another service's requests. Without such a route, both are refused. `previous` may be null.
  route_table(std::vector<source> sources, const route_table* previous);

  const std::vector<source>& sources() const { return sources_; }
  const std::vector<std::shared_ptr<const method_route>>& routes() const { return routes_; }
  /// Describes each route that is invalid or refused, with the remedy.
  const std::vector<std::string>& problems() const { return problems_; }

  /// Returns the route for a request, or else one that has its path and another verb. HEAD counts as GET.
  std::optional<route_match> find(std::string_view verb, std::string_view path) const;

 private:
  struct candidate;
  void add_candidates(const source& origin, const route_table* previous, std::vector<candidate>& candidates);
  bool serves(const method_route& route) const;

  std::vector<source> sources_;
  std::vector<std::shared_ptr<const method_route>> routes_;  // in the order in which they apply
  std::vector<std::string> problems_;
};

/// Returns the verb of the routes that serve a request with the HTTP method `verb`.
inline std::string_view route_verb_of(std::string_view verb) { return verb == "HEAD" ? "GET" : verb; }

}  // namespace troupe::gateway
