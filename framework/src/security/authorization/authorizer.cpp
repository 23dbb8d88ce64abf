#include "security/authorization/authorizer.hpp"

#include <utility>

#include <troupe/base/principal.hpp>

namespace troupe::security {

namespace {

result<void> check_rules(const authorizer::method& target, std::string_view principal) {
  if (target.policy.allows(principal)) return {};
  return error{code::permission_denied, std::string(principal) + " may not call " + target.full_name + ": " +
                                            target.policy.explain(principal)};
}

}  // namespace

authorizer::authorizer(std::shared_ptr<const authorization_policy> policy, std::string_view service,
                       const std::vector<method_declaration>& methods)
    : policy_(std::move(policy)), is_admin_(service == admin_service_name) {
  for (const auto& declaration : methods) {
    const auto full_name = std::string(service) + "." + std::string(declaration.name);
    methods_.push_back({declaration.interface_id, declaration.ordinal, full_name,
                        policy_->policy_for(full_name, declaration.annotations), declaration.criticality});
  }
}

const authorizer::method* authorizer::find(std::uint64_t interface_id, std::uint16_t ordinal) const {
  for (const auto& candidate : methods_)
    if (candidate.interface_id == interface_id && candidate.ordinal == ordinal) return &candidate;
  return nullptr;
}

result<void> authorizer::authorize(const method& target, const peer& sender,
                                   std::string_view on_behalf_of) const {
  if (sender.authenticated_by == peer::authentication::none && is_admin_ && target.policy.is_restricted())
    return error{code::permission_denied,
                 "this node is insecure, so it accepts " + target.full_name +
                     " only from its own machine; call it from there, or give the cluster a key"};
  if (!on_behalf_of.empty()) {
    if (auto permitted = authorize_impersonation(sender, on_behalf_of); !permitted) return permitted;
    return check_rules(target, on_behalf_of);
  }
  // Rules apply only to senders with a certificate, because no other sender has an identity to match.
  if (sender.authenticated_by != peer::authentication::certified) return {};
  return check_rules(target, sender.principal);
}

result<void> authorizer::authorize_impersonation(const peer& sender, std::string_view principal) const {
  // Any sender may call on behalf of an anonymous caller, because that gives the sender no additional rights.
  if (principal == principal_kind::anonymous) return {};
  if (!is_external_principal(principal))
    return error{code::permission_denied,
                 "a call can be made only on behalf of client:NAME, operator:NAME or anonymous"};
  // A sender without a certificate may impersonate anyone. Authorization rules do not apply to such a sender,
  // so it could make the same call in its own name.
  if (sender.is_local || sender.authenticated_by != peer::authentication::certified ||
      policy_->may_impersonate(sender.principal, principal))
    return {};
  return error{
      code::permission_denied,
      sender.principal + " may not call on behalf of " + std::string(principal) +
          "; if it is a gateway, list it in the 'impersonate' option of the nodes that it calls, as in "
          "'node:gateway-*: client:*'"};
}

}  // namespace troupe::security
