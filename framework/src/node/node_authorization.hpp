// Applies a node's authorization policy (security/authorization/authorization_policy.hpp) to the services
// that it hosts and to the members that it calls, and warns about rules that will not do what their author
// expects.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <troupe/base/principal.hpp>
#include <troupe/config/options.hpp>
#include <troupe/detail/runtime/logger.hpp>
#include <troupe/interface.hpp>
#include <troupe/membership/swim/member.hpp>

#include "admin/managed_node.hpp"
#include "security/authorization/authorizer.hpp"

namespace troupe {

/// The const methods may be called from any thread.
class node_authorization {
 public:
  /// `certified` is the principal in the node's certificate, if it has one. Throws start_error if a rule is
  /// invalid, or requires a certificate that the node does not have.
  node_authorization(const trust_options& trust, std::optional<principal> certified,
                     std::shared_ptr<spdlog::logger> log);

  /// For a service that is about to be hosted. Warns if its rules cannot be fully enforced.
  /// Errors: permission_denied if the option `served_by` does not list this node.
  result<security::authorizer> authorizer_for(const std::string& service,
                                              const interface_descriptor& interface) const;
  /// Warns about rules that match nothing here but nearly do. A typo leaves a method unprotected.
  void warn_about_misspelled_rules(const std::map<std::string, const interface_descriptor*>& services) const;

  /// What the rules say about `principal` calling a method; for `troupe can-i`.
  access_explanation explain(std::string_view principal, const std::string& service,
                             const method_descriptor& method) const;

  /// Removes the services that `served_by` forbids from what `member` advertises. Event loop only.
  void filter_services(membership::member& member);

 private:
  std::shared_ptr<const security::authorization_policy> policy_;
  std::optional<principal> certified_;
  bool admits_uncertified_peers_;
  std::shared_ptr<spdlog::logger> log_;
  std::set<std::string> reported_members_;  // already logged for advertising a forbidden service
};

}  // namespace troupe
