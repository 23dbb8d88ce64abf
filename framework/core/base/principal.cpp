#include <troupe/principal.hpp>

#include "base/name_validation.hpp"

namespace troupe {

namespace {

constexpr std::string_view scheme = "spiffe://";

/// Removes the first path segment and its trailing slash from `rest`, and returns the segment.
std::string_view take_segment(std::string_view& rest) {
  const auto slash = rest.find('/');
  const auto segment = rest.substr(0, slash);
  rest.remove_prefix(slash == std::string_view::npos ? rest.size() : slash + 1);
  return segment;
}

}  // namespace

std::string to_string(const principal& identity) {
  if (identity.kind == principal_kind::anonymous || identity.kind == principal_kind::user)
    return short_name(identity);
  return std::string(scheme) + identity.cluster + "/" + identity.kind + "/" + identity.name;
}

result<principal> parse_principal(std::string_view uri) {
  using namespace principal_kind;
  auto rest = uri.starts_with(scheme) ? uri.substr(scheme.size()) : std::string_view();
  const auto cluster = take_segment(rest);
  const auto kind = take_segment(rest);
  const bool is_known_kind = kind == node || kind == client || kind == human_operator;
  if (is_known_kind && is_valid_name(cluster, max_cluster_name_bytes) &&
      is_valid_name(rest, max_node_name_bytes))
    return principal{std::string(cluster), std::string(kind), std::string(rest)};
  return error{code::invalid_argument,
               "'" + std::string(uri) +
                   "' is not a valid principal; use spiffe://CLUSTER/KIND/NAME, where KIND is node, client "
                   "or operator"};
}

std::string short_name(const principal& identity) {
  return identity.kind == principal_kind::anonymous ? identity.kind : identity.kind + ":" + identity.name;
}

principal principal_from_short_name(std::string_view cluster, std::string_view name) {
  const auto colon = name.find(':');
  return {std::string(cluster), std::string(name.substr(0, colon)),
          colon == std::string_view::npos ? "" : std::string(name.substr(colon + 1))};
}

std::string_view kind_of(std::string_view name) { return name.substr(0, name.find(':')); }

bool is_external_principal(std::string_view name) {
  const auto colon = name.find(':');
  const auto kind = name.substr(0, colon);
  return colon != std::string_view::npos &&
         (kind == principal_kind::client || kind == principal_kind::human_operator) &&
         is_valid_name(name.substr(colon + 1), max_node_name_bytes);
}

}  // namespace troupe
