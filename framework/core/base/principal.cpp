#include <troupe/principal.hpp>

#include "base/name_validation.hpp"
#include "base/strings.hpp"

namespace troupe {

namespace {

constexpr std::string_view scheme = "spiffe://";

}  // namespace

std::string to_string(const principal& identity) {
  if (identity.kind == principal_kind::anonymous || identity.kind == principal_kind::user)
    return short_name(identity);
  return std::string(scheme) + identity.cluster + "/" + identity.kind + "/" + identity.name;
}

result<principal> parse_principal(std::string_view uri) {
  using namespace principal_kind;
  auto rest = uri.starts_with(scheme) ? uri.substr(scheme.size()) : std::string_view();
  const auto cluster = strings::take_until(rest, '/');
  const auto kind = strings::take_until(rest, '/');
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
  const auto kind = strings::take_until(name, ':');
  return {std::string(cluster), std::string(kind), std::string(name)};
}

std::string_view kind_of(std::string_view name) { return name.substr(0, name.find(':')); }

bool is_external_principal(std::string_view name) {
  const auto kind = strings::take_until(name, ':');
  return (kind == principal_kind::client || kind == principal_kind::human_operator) &&
         is_valid_name(name, max_node_name_bytes);
}

}  // namespace troupe
