// The per-request authorization check. The node that executes a call runs the check for every request,
// whether the request came over a connection, from the same process or through a gateway.
//
// Replicas announce their rules, and each also enforces those of the older versions that are still serving. A
// new version thus cannot widen access. An authorizer caches nothing, so the result for a request cannot
// depend on earlier requests or on the state of the service.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/method_traits.hpp>
#include <troupe/result.hpp>

#include "server/authorization/authorization_policy.hpp"

namespace troupe::security {

/// The process that sent a request, as authenticated by its connection.
struct peer {
  enum class authentication : std::uint8_t {
    none,        // A remote peer that an insecure node admitted without credentials.
    shared_key,  // The peer has the cluster key or, if this node has none, is on the same machine.
    certified,   // The peer presented a valid certificate for `principal`.
  };

  authentication authenticated_by = authentication::none;
  std::string principal;  // For example "node:cart-1". Empty if the peer has no certificate.
  bool is_local = false;  // True for the node itself, including its own gateway.
};

/// The reason why a gateway's calls to an admin service for an end user are denied, whatever the rules are.
inline constexpr std::string_view no_admin_for_users = "end users may not call an admin service";

class authorizer {
 public:
  /// A method as the service's schema declares it.
  struct method_declaration {
    std::uint64_t interface_id = 0;
    std::uint16_t ordinal = 0;
    std::string_view name;
    std::string_view annotations;  // `$Troupe.allow`; see `authorization_policy::policy_for`
    rpc::criticality criticality = rpc::criticality::normal;
    bool is_long_poll = false;
    bool is_streaming = false;
    std::string_view imported_signature{};  // identifies an imported method, whose ordinal can vary
  };
  struct method {
    std::uint64_t interface_id = 0;
    std::uint16_t ordinal = 0;
    std::string full_name;  // For example "shop.Payment.charge".
    method_policy policy;
    rpc::criticality criticality = rpc::criticality::normal;
    bool is_long_poll = false;
    bool is_streaming = false;
    std::uint64_t key = 0;  // identifies the method among replicas even if it is renamed
  };

  /// Creates an authorizer with no methods, so that every request is rejected.
  authorizer() = default;
  /// REQUIRES: `policy` is not null.
  authorizer(std::shared_ptr<const authorization_policy> policy, std::string_view service,
             const std::vector<method_declaration>& methods);

  /// Looks up a method of the service. Returns null if there is no such method, in which case the request
  /// must be rejected.
  const method* find(std::uint64_t interface_id, std::uint16_t ordinal) const;
  /// Returns the methods in the order of their declarations.
  const std::vector<method>& methods() const { return methods_; }

  /// Returns the rules in the format of `Service.accessRules` in gossip.capnp.
  std::string announcement() const;
  /// Adds the rules in another replica's `announcement`, which may be malformed, to the methods with the same
  /// name or key. Returns the names of the methods that have gained a rule.
  std::set<std::string> add_rules_of_replica(const std::string& announcement);

  /// Checks that `sender` may call `target`, one of `methods`. If `on_behalf_of` is not empty, the
  /// sender is a gateway that claims to have authenticated that principal, and the rules are applied to that
  /// principal instead. `user` is the valid end user that the sender claims, or null. Returns
  /// permission_denied, naming the principal, method and rule, if the call is denied. For an anonymous
  /// caller, the code is unauthenticated.
  result<void> authorize(const method& target, const peer& sender, std::string_view on_behalf_of,
                         const end_user* user = nullptr) const;

 private:
  result<void> authorize_forwarding(const peer& sender, std::string_view principal,
                                    const end_user* user) const;
  result<void> authorize_impersonation(const peer& sender, std::string_view principal) const;

  std::shared_ptr<const authorization_policy> policy_;
  std::vector<method> methods_;
  bool is_admin_ = false;
};

}  // namespace troupe::security
