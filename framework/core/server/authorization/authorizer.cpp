#include "server/authorization/authorizer.hpp"

#include <utility>

#include <troupe/ids.hpp>
#include <troupe/principal.hpp>

#include "base/admin_services.hpp"
#include "base/strings.hpp"

namespace troupe::security {

namespace {

result<void> check_rules(const authorizer::method& target, std::string_view principal, const end_user* user) {
  if (target.policy.allows(principal, user)) return {};
  std::string caller(principal);
  if (user == nullptr && target.policy.lists_users())
    caller += ", with no end user,";
  else if (user != nullptr && caller != user->principal_name())
    caller += ", acting for " + user->principal_name() + ",";
  const bool lacks_credentials = principal == principal_kind::anonymous && user == nullptr;
  return error{lacks_credentials ? code::unauthenticated : code::permission_denied,
               caller + " may not call " + target.full_name + ": " + target.policy.explain(principal, user)};
}

std::string short_name_of(const authorizer::method& target) {
  return target.full_name.substr(target.full_name.rfind('.') + 1);
}

}  // namespace

authorizer::authorizer(std::shared_ptr<const authorization_policy> policy, std::string_view service,
                       const std::vector<method_declaration>& methods)
    : policy_(std::move(policy)), is_admin_(is_admin_service(service)) {
  for (const auto& declaration : methods) {
    const auto full_name = std::string(service) + "." + std::string(declaration.name);
    methods_.push_back({declaration.interface_id, declaration.ordinal, full_name,
                        policy_->policy_for(full_name, declaration.annotations), declaration.criticality,
                        declaration.is_long_poll, declaration.is_streaming,
                        declaration.imported_signature.empty()
                            ? declaration.interface_id + declaration.ordinal
                            : hash_of(declaration.imported_signature)});
  }
}

const authorizer::method* authorizer::find(std::uint64_t interface_id, std::uint16_t ordinal) const {
  for (const auto& candidate : methods_)
    if (candidate.interface_id == interface_id && candidate.ordinal == ordinal) return &candidate;
  return nullptr;
}

std::string authorizer::announcement() const {
  std::map<std::string, std::string> methods_by_rule;
  for (const auto& target : methods_)
    for (const auto& rule : target.policy.canonical_rules())
      methods_by_rule[rule] += "," + short_name_of(target) + "," + to_hex(target.key);
  std::string text;
  for (const auto& [rule, names] : methods_by_rule) text += names.substr(1) + rule + "\n";
  return text;
}

std::set<std::string> authorizer::add_rules_of_replica(const std::string& announcement) {
  std::multimap<std::string, method*> index;
  for (auto& target : methods_)
    index.insert({{short_name_of(target), &target}, {to_hex(target.key), &target}});
  std::set<std::string> changed;
  for (const auto& line : strings::split(announcement, "\n")) {
    const auto rule_start = std::min(line.find(' '), line.size());
    std::set<method*> targets;
    for (const auto& name : strings::split(line.substr(0, rule_start), ","))
      for (auto [match, end] = index.equal_range(name); match != end; ++match) targets.insert(match->second);
    for (auto* const target : targets)
      if (target->policy.add_rule_of_replica(line.substr(rule_start))) changed.insert(short_name_of(*target));
  }
  return changed;
}

result<void> authorizer::authorize(const method& target, const peer& sender, std::string_view on_behalf_of,
                                   const end_user* user) const {
  if (sender.authenticated_by == peer::authentication::none && is_admin_ && target.policy.is_restricted())
    return error{code::permission_denied,
                 "this node is insecure, so it accepts " + target.full_name +
                     " only from its own machine; call it from there, or give the cluster a key"};
  if (user != nullptr)
    if (auto permitted = authorize_impersonation(sender, user->principal_name()); !permitted)
      return permitted;
  if (!on_behalf_of.empty()) {
    if (auto permitted = authorize_forwarding(sender, on_behalf_of, user); !permitted) return permitted;
    return check_rules(target, on_behalf_of, user);
  }
  if (sender.authenticated_by == peer::authentication::certified)
    return check_rules(target, sender.principal, user);
  return target.policy.lists_users() ? check_rules(target, uncertified_caller, user) : result<void>();
}

result<void> authorizer::authorize_forwarding(const peer& sender, std::string_view principal,
                                              const end_user* user) const {
  // Any sender may call on behalf of an anonymous caller, because that gives the sender no additional rights.
  if (principal == principal_kind::anonymous) return {};
  if (user != nullptr && principal == user->principal_name())
    return is_admin_ ? error{code::permission_denied, std::string(no_admin_for_users)} : result<void>();
  if (!is_external_principal(principal))
    return error{
        code::permission_denied,
        "a call can be made only on behalf of client:NAME, operator:NAME, anonymous or its end user"};
  return authorize_impersonation(sender, principal);
}

result<void> authorizer::authorize_impersonation(const peer& sender, std::string_view principal) const {
  // A sender without a certificate may impersonate anyone, because all holders of the cluster key are equally
  // trusted.
  if (sender.is_local || sender.authenticated_by != peer::authentication::certified ||
      policy_->may_impersonate(sender.principal, principal))
    return {};
  return error{
      code::permission_denied,
      sender.principal + " may not call on behalf of " + std::string(principal) +
          (kind_of(principal) == principal_kind::user
               ? "; if it is a node, list it in the 'impersonate' option of the nodes that it calls, as in "
                 "'node:front-*: user:*'"
               : "; if it is a gateway, list it in the 'impersonate' option of the nodes that it calls, as "
                 "in 'node:gateway-*: client:*'")};
}

}  // namespace troupe::security
