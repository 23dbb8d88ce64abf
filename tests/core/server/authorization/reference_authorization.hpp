// A reference implementation of authorization for one fixed policy. The unit test and the fuzzer compare its
// decisions with those of `authorizer`.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "server/authorization/authorizer.hpp"

namespace troupe::security::reference {

// The interface IDs are consecutive, so that different methods have the same sum of interface ID and ordinal.
// This exposes a lookup that relies on the sum alone.
inline constexpr std::uint64_t base_id = 0xa000000000001000, vault_id = base_id + 1;

inline authorizer make_authorizer() {
  auto policy = authorization_policy::parse({.roles = {"clerk: client:clerk"},
                                             .impersonate = {"node:gateway: client:*"},
                                             .allow_override = {"x.Vault.byOption: role:clerk node:*"}});
  return {std::make_shared<const authorization_policy>(std::move(policy).value()),
          "x.Vault",
          {{base_id, 0, "unrestricted", ""},
           {base_id, 1, "inherited", "client:clerk operator:* & client:*"},
           {vault_id, 0, "forAnonymous", "anonymous"},
           {vault_id, 1, "byOption", "client:low"},
           {vault_id, 2, "forOperators", "operator:*"}}};
}

inline std::array<peer, 8> peers() {
  using enum peer::authentication;
  return {{{none},
           {shared_key},
           {certified, "node:self", true},
           {certified, "node:gateway"},
           {certified, "node:other"},
           {certified, "client:clerk"},
           {certified, "client:low"},
           {certified, "operator:ann"}}};
}

inline bool has_valid_name(std::string_view principal, std::string_view prefix) {
  if (!principal.starts_with(prefix)) return false;
  const auto name = principal.substr(prefix.size());
  return !name.empty() && name.size() <= 64 && name[0] != '.' && name[0] != '-' &&
         name.find_first_not_of("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._-") ==
             std::string_view::npos;
}

/// Returns the correct status for a request: ok, unauthenticated, permission_denied or unimplemented.
inline code expected(const peer& sender, std::string_view on_behalf_of, std::uint64_t interface_id,
                     std::uint16_t ordinal) {
  if (!(interface_id == base_id && ordinal <= 1) && !(interface_id == vault_id && ordinal <= 2))
    return code::unimplemented;
  const bool has_certificate = !sender.principal.empty();
  if (on_behalf_of.empty() && !has_certificate) return code::ok;
  if (!on_behalf_of.empty() && on_behalf_of != "anonymous") {
    const bool is_client = has_valid_name(on_behalf_of, "client:");
    if (!is_client && !has_valid_name(on_behalf_of, "operator:")) return code::permission_denied;
    if (has_certificate && !sender.is_local && !(sender.principal == "node:gateway" && is_client))
      return code::permission_denied;
  }
  const auto principal = on_behalf_of.empty() ? std::string_view(sender.principal) : on_behalf_of;
  const bool allowed = ordinal == 0              ? true
                       : interface_id == base_id ? principal == "client:clerk"
                       : ordinal == 1 ? principal == "client:clerk" || principal.starts_with("node:")
                                      : principal.starts_with("operator:");
  if (allowed) return code::ok;
  return principal == "anonymous" ? code::unauthenticated : code::permission_denied;
}

/// Returns the status that `under_test` gives the request.
inline code actual(const authorizer& under_test, const peer& sender, std::string_view on_behalf_of,
                   std::uint64_t interface_id, std::uint16_t ordinal) {
  const auto* const method = under_test.find(interface_id, ordinal);
  if (method == nullptr) return code::unimplemented;
  const auto allowed = under_test.authorize(*method, sender, on_behalf_of);
  return allowed ? code::ok : allowed.error().code;
}

}  // namespace troupe::security::reference
