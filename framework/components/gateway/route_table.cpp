#include "gateway/route_table.hpp"

#include <algorithm>
#include <utility>

#include "wire/kj_errors.hpp"

namespace troupe::gateway {

namespace {

std::string describe_route(const method_route& route) {
  return "'" + route.rule.text + "' of " + route.service->service() + "." + route.method->info.name;
}

}  // namespace

struct route_table::candidate {
  method_route route;
  /// Whether the previous table has served it, and whether its service takes calls.
  std::pair<bool, bool> claim;

  bool yields_to(const candidate& other) const {
    const bool is_same_service = route.service == other.route.service;
    return are_in_conflict(route.rule, other.route.rule, is_same_service) &&
           (is_same_service ? other.route.method->first_version <= route.method->first_version
                            : other.claim >= claim);
  }
};

route_table::route_table(std::vector<source> sources, const route_table* previous)
    : sources_(std::move(sources)) {
  std::vector<candidate> candidates;
  for (const auto& origin : sources_) add_candidates(origin, previous, candidates);
  for (const auto& own : candidates) {
    const auto beats = [&own](const candidate& other) { return &other != &own && own.yields_to(other); };
    const auto rival = std::ranges::find_if(candidates, beats);
    auto route = own.route;
    route.is_refused = rival != candidates.end();
    if (route.is_refused && own.claim.second)
      problems_.push_back("the route " + describe_route(route) + " is refused, because it conflicts with " +
                          describe_route(rival->route) + "; change one of the paths");
    routes_.push_back(std::make_shared<const method_route>(std::move(route)));
  }
  std::ranges::stable_sort(routes_, {}, [](const auto& route) { return route->rule.path.rank(); });
}

void route_table::add_candidates(const source& origin, const route_table* previous,
                                 std::vector<candidate>& candidates) {
  using reflection::route_source;
  for (const auto& method : origin.service->methods()) {
    if (origin.service->find(method.info.name) != &method) continue;  // Another method has its name.
    const auto prefix = origin.service->service() + "." + method.info.name + ": ";
    const auto add = [&](result<reflection::http_rule> rule) {
      if (!rule) return problems_.push_back(prefix + rule.error().message);
      method_route route{origin.service, &method, *std::move(rule)};
      const bool was_served = previous != nullptr && previous->serves(route);
      candidates.push_back({std::move(route), {was_served && !origin.is_retired, origin.is_serving}});
    };
    const auto status = wire::catch_kj_errors("its schema is malformed", [&] {
      for (const auto kind : {route_source::declared, route_source::imported})
        for (auto& rule : read_http_rules(method.declaration, kind)) add(std::move(rule));
    });
    if (!status) problems_.push_back(prefix + status.error().message);
  }
}

bool route_table::serves(const method_route& route) const {
  return std::ranges::any_of(routes_, [&](const auto& known) {
    return !known->is_refused && known->service->service() == route.service->service() &&
           known->rule.text == route.rule.text;
  });
}

std::optional<route_match> route_table::find(std::string_view verb, std::string_view path) const {
  std::optional<route_match> found;
  for (const auto& route : routes_) {
    auto variables = route->rule.path.match(path);
    if (!variables) continue;
    const auto is_wanted = [verb](const method_route& any) { return any.rule.verb == route_verb_of(verb); };
    // Requests for a refused route may go only to the route that won the conflict.
    const bool replaces_found =
        !found || (is_wanted(*route) &&
                   (!is_wanted(*found->route) ||
                    (!route->is_refused && are_in_conflict(route->rule, found->route->rule,
                                                           route->service == found->route->service))));
    if (replaces_found) found = route_match{route, *std::move(variables)};
    if (is_wanted(*found->route) && !found->route->is_refused) break;
  }
  return found;
}

}  // namespace troupe::gateway
