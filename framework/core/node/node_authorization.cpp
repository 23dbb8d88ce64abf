#include "node/node_authorization.hpp"

#include <utility>
#include <vector>

#include <troupe/node.hpp>

#include "base/admin_services.hpp"
#include "base/did_you_mean.hpp"
#include "wire/message_converter.hpp"

namespace troupe {

namespace {

/// Limits how many members are logged for advertising a forbidden service. Otherwise a member that keeps
/// changing its name could grow the log and `reported_members_` without bound.
constexpr std::size_t max_reported_members = 1000;

std::shared_ptr<const security::authorization_policy> parse_policy(const trust_options& trust,
                                                                   bool has_certificate) {
  if (!has_certificate && !(trust.impersonate.empty() && trust.served_by.empty()))
    throw start_error(
        {code::failed_precondition,
         "the 'impersonate' and 'served_by' options require certificates, because the cluster key does "
         "not prove a node's name; set this node's 'certificate' option"});
  auto policy = security::authorization_policy::parse(
      {trust.allow, trust.roles, trust.impersonate, trust.served_by, trust.allow_override});
  if (!policy) throw start_error(policy.error());
  return std::make_shared<const security::authorization_policy>(std::move(*policy));
}

/// Returns the service or method name in `candidates` that a rule's `subject` was probably meant to be: the
/// same name with a namespace, or a similar spelling. Returns an empty string without a match.
std::string_view intended_subject(const std::string& subject, const std::vector<std::string>& candidates) {
  for (const auto& candidate : candidates)
    if (candidate.ends_with("." + subject)) return candidate;
  return nearest_name(subject, {candidates.begin(), candidates.end()});
}

/// Returns the end user that "user:SUBJECT" or "claim:NAME=VALUE" describes, or nullopt for other principals.
std::optional<end_user> described_user(std::string_view text) {
  const auto [cluster, kind, name] = principal_from_short_name("", text);
  if (kind == principal_kind::user) return end_user(name);
  const auto equals = name.find('=');
  if (kind != "claim" || equals == std::string::npos) return std::nullopt;
  return end_user("").add_claim(name.substr(0, equals), name.substr(equals + 1));
}

}  // namespace

node_authorization::node_authorization(const trust_options& trust, std::optional<principal> certified,
                                       std::shared_ptr<spdlog::logger> log)
    : policy_(parse_policy(trust, certified.has_value())),
      certified_(std::move(certified)),
      admits_uncertified_peers_(!certified_ || trust.tls != tls_mode::strict),
      log_(std::move(log)) {}

result<security::authorizer> node_authorization::authorizer_for(const std::string& service,
                                                                const interface_descriptor& interface) const {
  if (certified_ && !policy_->may_serve(short_name(*certified_), service))
    return error{code::permission_denied,
                 short_name(*certified_) + " may not serve " + service +
                     "; list this node in the service's served_by rule, or host the service elsewhere"};
  std::vector<security::authorizer::method_declaration> methods;
  std::set<std::string> undefined_roles;
  bool has_rules = false;
  for (const auto& method : interface.methods) {
    methods.push_back({method.interface_id, method.ordinal, method.name, method.allow,
                       method.traits.criticality_or_normal(), method.traits.is_long_poll, method.is_streaming,
                       wire::signature_of(method.layout)});
    // Ignore the built-in annotations of the admin services when deciding whether to warn.
    // Otherwise every node without a certificate would warn that its rules are not enforced.
    const auto annotations = is_admin_service(service) ? std::string_view() : method.allow;
    const auto full_name = service + "." + std::string(method.name);
    const auto policy = policy_->policy_for(full_name, annotations);
    for (const auto& rule : policy_->overrides_of(full_name))
      if (!method.allow.empty())
        log_->warn("for {}, {} replaces $Troupe.allow(\"{}\")", full_name, rule.source, method.allow);
    has_rules |= policy.is_restricted() && policy.allows(security::uncertified_caller);
    for (auto& role : policy_->undefined_roles(annotations)) undefined_roles.insert(std::move(role));
  }
  if (has_rules && admits_uncertified_peers_)
    log_->warn(
        "the authorization rules of {} do not apply to nodes and clients that connect without a certificate; "
        "they do apply to a gateway's callers. To enforce them for all callers, give every node a "
        "certificate",
        service);
  for (const auto& role : undefined_roles)
    log_->warn("$Troupe.allow in {} uses role '{}', which has no members; define it in the 'roles' option",
               service, role);
  return security::authorizer(policy_, service, methods);
}

void node_authorization::warn_about_misspelled_rules(
    const std::map<std::string, const interface_descriptor*>& services) const {
  std::vector<std::string> names, methods, subjects;
  for (const auto& [service, interface] : services) {
    names.push_back(service);
    subjects.push_back(service + ".*");
    for (const auto& method : interface->methods) methods.push_back(service + "." + std::string(method.name));
  }
  subjects.insert(subjects.end(), methods.begin(), methods.end());
  // Rules are often meant for services on other nodes, so an unused rule is reported only if it looks like a
  // typo.
  for (const auto& unused : policy_->unused_subjects(methods))
    if (const auto nearest = intended_subject(unused, subjects); !nearest.empty())
      log_->warn("the 'allow' rule for {} matches no method of this node; did you mean {}?", unused, nearest);
  for (const auto& unused : policy_->unused_service_subjects(names))
    if (const auto nearest = intended_subject(unused, names); !nearest.empty())
      log_->warn("the served_by rule for {} matches no service of this node; did you mean {}?", unused,
                 nearest);
}

access_explanation node_authorization::explain(std::string_view principal, const end_user* user,
                                               const std::string& service,
                                               const security::method_policy& policy) const {
  const auto described = described_user(principal);
  if (user == nullptr && described) user = &*described;
  if (user != nullptr) {
    if (is_admin_service(service)) return {false, std::string(security::no_admin_for_users)};
    return {policy.allows(principal, user), policy.explain(principal, user)};
  }
  const bool allows_uncertified = policy.allows(security::uncertified_caller);
  if (!certified_ && principal.starts_with("node:"))
    return {allows_uncertified, allows_uncertified
                                    ? "rules do not apply to nodes in a cluster without certificates"
                                    : policy.explain(security::uncertified_caller)};
  access_explanation result{policy.allows(principal), policy.explain(principal)};
  if (!result.allowed && admits_uncertified_peers_ && allows_uncertified &&
      principal != principal_kind::anonymous)
    result.reason += "; but this node does not apply rules to callers that connect without a certificate";
  return result;
}

void node_authorization::filter_services(membership::member& member) {
  if (!certified_) return;
  // The handshake authenticates only the member's ID. The name comes from gossip, so it is trusted only if
  // the ID was derived from it.
  const bool name_is_genuine = member.id.node == node_id_of(certified_->cluster, member.name);
  const auto node = name_is_genuine ? "node:" + member.name : std::string();
  std::erase_if(member.registration.services, [&](const membership::service_entry& service) {
    if (policy_->may_serve(node, service.name)) return false;
    if (reported_members_.size() < max_reported_members && reported_members_.insert(member.name).second)
      log_->warn(
          "node {} advertises {}, but no served_by rule allows it to serve that service, so this node does "
          "not send it those calls",
          member.name, service.name);
    return true;
  });
}

}  // namespace troupe
