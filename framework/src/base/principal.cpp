#include <troupe/base/principal.hpp>

#include "base/name_validation.hpp"

namespace troupe {

namespace {

constexpr std::string_view scheme = "spiffe://";

/// What stands before the next slash, which is taken out of `rest` with it.
std::string_view next_part(std::string_view& rest) {
  const auto slash = rest.find('/');
  const auto part = rest.substr(0, slash);
  rest.remove_prefix(slash == std::string_view::npos ? rest.size() : slash + 1);
  return part;
}

}  // namespace

std::string to_string(const principal& who) {
  if (who.kind == principal_kind::anonymous) return who.kind;
  return std::string(scheme) + who.cluster + "/" + who.kind + "/" + who.name;
}

result<principal> parse_principal(std::string_view uri) {
  using namespace principal_kind;
  auto rest = uri.starts_with(scheme) ? uri.substr(scheme.size()) : std::string_view();
  const auto cluster = next_part(rest);
  const auto kind = next_part(rest);
  const bool known = kind == node || kind == client || kind == human_operator;
  if (known && is_name(cluster, cluster_name_bytes_max) && is_name(rest, node_name_bytes_max))
    return principal{std::string(cluster), std::string(kind), std::string(rest)};
  return error{code::invalid_argument, "'" + std::string(uri) +
                                           "' names nobody: that is spiffe://CLUSTER/node/NAME, or client or "
                                           "operator in place of node"};
}

std::string short_name(const principal& identity) {
  return identity.kind == principal_kind::anonymous ? identity.kind : identity.kind + ":" + identity.name;
}

principal principal_from_short_name(std::string_view cluster, std::string_view name) {
  const auto colon = name.find(':');
  return {std::string(cluster), std::string(name.substr(0, colon)),
          colon == std::string_view::npos ? "" : std::string(name.substr(colon + 1))};
}

bool is_external_principal(std::string_view name) {
  const auto colon = name.find(':');
  const auto kind = name.substr(0, colon);
  return colon != std::string_view::npos &&
         (kind == principal_kind::client || kind == principal_kind::human_operator) &&
         is_name(name.substr(colon + 1), node_name_bytes_max);
}

}  // namespace troupe
