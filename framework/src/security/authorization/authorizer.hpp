// The authorization check. The node that executes a call runs it for every request, whatever path the request
// took: a connection, the same process, or a gateway.
//
// An authorizer is built from a service's descriptor before the service starts. It is immutable and caches
// nothing, so the result for a request cannot depend on earlier requests or on the state of the service.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>
#include <troupe/rpc/criticality.hpp>

#include "security/authorization/authorization_policy.hpp"

namespace troupe::security {

/// The process that sent a request, as its connection has authenticated it.
struct peer {
  enum class authentication : std::uint8_t {
    none,        // on another machine, and admitted without credentials because the node is insecure
    shared_key,  // has the cluster key; on a node without a key, runs on the same machine
    certified,   // has proven that it is `principal`
  };

  authentication authenticated_by = authentication::none;
  std::string principal;  // "node:cart-1"; empty without a certificate
  bool is_local = false;  // the node itself, including its own gateway
};

class authorizer {
 public:
  /// A method as its descriptor declares it.
  struct method_declaration {
    std::uint64_t interface_id = 0;
    std::uint16_t ordinal = 0;
    std::string_view name;
    std::string_view annotations;  // its `$Troupe.allow`; see authorization_policy::policy_for
    rpc::criticality criticality = rpc::criticality::normal;
  };
  struct method {
    std::uint64_t interface_id = 0;
    std::uint16_t ordinal = 0;
    std::string full_name;  // "shop.Payment.charge"
    method_policy policy;
    rpc::criticality criticality = rpc::criticality::normal;
  };

  /// Knows no method, so no request passes.
  authorizer() = default;
  /// `policy` is not null.
  authorizer(std::shared_ptr<const authorization_policy> policy, std::string_view service,
             const std::vector<method_declaration>& methods);

  /// Null if the service has no such method. The request must then be rejected.
  const method* find(std::uint64_t interface_id, std::uint16_t ordinal) const;
  /// The position of `called`, which `find` returned, among the declared methods, counted from 1. The
  /// server's statistics identify a method by this number, and use 0 for all unknown methods.
  std::uint32_t number_of(const method& called) const {
    return static_cast<std::uint32_t>(&called - methods_.data()) + 1;
  }

  /// Whether `sender` may call `called`, which `find` returned. If `on_behalf_of` is not empty, the sender is
  /// a gateway that claims to have authenticated this principal, and the rules apply to the principal
  /// instead. Errors: permission_denied, with the principal, the method and the rule.
  result<void> authorize(const method& called, const peer& sender, std::string_view on_behalf_of) const;

 private:
  result<void> authorize_impersonation(const peer& sender, std::string_view principal) const;

  std::shared_ptr<const authorization_policy> policy_;
  std::vector<method> methods_;
  bool is_admin_ = false;
};

}  // namespace troupe::security
