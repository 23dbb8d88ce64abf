// Applies a node's authorization policy to the services that it hosts and to the members that it calls. Also
// warns about rules that are probably mistakes. See guides/security.md.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include <troupe/detail/logger.hpp>
#include <troupe/interface.hpp>
#include <troupe/options/node_options.hpp>
#include <troupe/principal.hpp>

#include "membership/swim/member.hpp"
#include "node/admin/managed_node.hpp"
#include "server/authorization/authorizer.hpp"

namespace troupe {

/// The const methods may be called from any thread.
class node_authorization {
 public:
  /// `certified` is the identity in the node's certificate, or nullopt if the node has no certificate. Throws
  /// `start_error` if a rule is invalid, or requires a certificate that the node does not have.
  node_authorization(const trust_options& trust, std::optional<principal> certified,
                     std::shared_ptr<spdlog::logger> log);

  /// Returns the authorizer for a service that is about to be hosted, and warns if its rules cannot be fully
  /// enforced. Fails with `permission_denied` if the option `served_by` does not list this node.
  result<security::authorizer> authorizer_for(const std::string& service,
                                              const interface_descriptor& interface) const;
  /// Warns about rules that match nothing on this node but resemble a hosted service or method, because a
  /// typo leaves a method unprotected.
  void warn_about_misspelled_rules(const std::map<std::string, const interface_descriptor*>& services) const;

  /// See `managed_node::explain_access`.
  access_explanation explain(std::string_view principal, const end_user* user, const std::string& service,
                             const security::method_policy& policy) const;

  /// Removes each service that `member` advertises but that the option `served_by` does not allow it to
  /// serve, so that this node sends it no such calls. Must be called on the event loop.
  void filter_services(membership::member& member);

 private:
  std::shared_ptr<const security::authorization_policy> policy_;
  std::optional<principal> certified_;
  bool admits_uncertified_peers_;
  std::shared_ptr<spdlog::logger> log_;
  /// The members that have already been logged for advertising a service that they may not serve.
  std::set<std::string> reported_members_;
};

}  // namespace troupe
