#include "security/authorization/authorizer.hpp"

#include <utility>

#include <troupe/base/principal.hpp>

namespace troupe::security {

namespace {

result<void> check_rules(const authorizer::method& called, std::string_view principal) {
  if (called.policy.allows(principal)) return {};
  return error{code::permission_denied, std::string(principal) + " may not call " + called.full_name + ": " +
                                            called.policy.explain(principal)};
}

}  // namespace

authorizer::authorizer(std::shared_ptr<const authorization_policy> policy, std::string_view service,
                       const std::vector<method_declaration>& methods)
    : policy_(std::move(policy)), is_admin_(service == admin_service_name) {
  for (const auto& declared : methods) {
    const auto full_name = std::string(service) + "." + std::string(declared.name);
    methods_.push_back({declared.interface_id, declared.ordinal, full_name,
                        policy_->policy_for(full_name, declared.annotations), declared.criticality});
  }
}

const authorizer::method* authorizer::find(std::uint64_t interface_id, std::uint16_t ordinal) const {
  for (const auto& each : methods_)
    if (each.interface_id == interface_id && each.ordinal == ordinal) return &each;
  return nullptr;
}

result<void> authorizer::authorize(const method& called, const peer& sender,
                                   std::string_view on_behalf_of) const {
  if (sender.authenticated_by == peer::authentication::none && is_admin_ && called.policy.is_restricted())
    return error{code::permission_denied,
                 "an insecure node accepts " + called.full_name +
                     " only from its own machine; call it from there, or give the cluster a key"};
  if (!on_behalf_of.empty()) {
    if (auto permitted = authorize_impersonation(sender, on_behalf_of); !permitted) return permitted;
    return check_rules(called, on_behalf_of);
  }
  // Without a certificate the sender has no principal that a rule could match.
  if (sender.authenticated_by != peer::authentication::certified) return {};
  return check_rules(called, sender.principal);
}

result<void> authorizer::authorize_impersonation(const peer& sender, std::string_view principal) const {
  // Every sender has at least the rights of an anonymous caller.
  if (principal == principal_kind::anonymous) return {};
  if (!is_external_principal(principal))
    return error{code::permission_denied,
                 "a call can be made only on behalf of client:NAME, operator:NAME or anonymous"};
  // A sender without a certificate gains nothing: it could make the same call for itself.
  if (sender.is_local || sender.authenticated_by != peer::authentication::certified ||
      policy_->may_impersonate(sender.principal, principal))
    return {};
  return error{
      code::permission_denied,
      sender.principal + " may not call on behalf of " + std::string(principal) +
          "; if it is a gateway, list it in the option impersonate of the nodes that it calls, as in "
          "'node:gateway-*: client:*'"};
}

}  // namespace troupe::security
