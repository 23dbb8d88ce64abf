#include <algorithm>

#include <troupe/principal.hpp>

#include "base/escape.hpp"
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

end_user::end_user(std::string subject, std::string issuer)
    : subject_(std::move(subject)), issuer_(std::move(issuer)), bytes_(subject_.size() + issuer_.size()) {}

std::string end_user::principal_name() const { return std::string(principal_kind::user) + ":" + subject_; }

std::string_view end_user::claim(std::string_view name) const {
  for (const auto& entry : claims_)
    if (entry.first == name) return entry.second;
  return {};
}

bool end_user::has_claim(std::string_view name, std::string_view value) const {
  return std::any_of(claims_.begin(), claims_.end(),
                     [&](const auto& entry) { return entry.first == name && entry.second == value; });
}

end_user& end_user::add_claim(std::string name, std::string value) {
  constexpr std::size_t entry_overhead = 32;
  bytes_ += entry_overhead + name.size() + value.size();
  claims_.emplace_back(std::move(name), std::move(value));
  return *this;
}

result<void> end_user::validate() const {
  if (subject_.empty() || subject_.size() > max_subject_bytes)
    return {code::invalid_argument, "the end user's subject has " + std::to_string(subject_.size()) +
                                        " bytes; it must have 1 to " + std::to_string(max_subject_bytes)};
  if (subject_.find_first_of("\n\t") != std::string::npos || escape_control_characters(subject_) != subject_)
    return {code::invalid_argument, "the end user's subject must not contain control characters"};
  if (bytes_ > max_bytes)
    return {code::invalid_argument,
            "the end user's claims exceed " + std::to_string(max_bytes) + " bytes; pass on fewer claims"};
  return {};
}

}  // namespace troupe
