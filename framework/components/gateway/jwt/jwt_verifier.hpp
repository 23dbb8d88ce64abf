// Validates a signed JSON Web Token (RFC 7519) as RFC 8725 recommends, and turns its claims into an end user.
// Sans-IO: the caller supplies the keys and the time.
#pragma once

#include <string>
#include <string_view>

#include <troupe/authenticator.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "gateway/jwt/key_set.hpp"
#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Returns true if `token` has the three parts of a signed JWT, whether or not they are valid.
bool looks_like_jwt(std::string_view token);

/// Returns the claim `iss` without verifying the token, or an empty string.
std::string claimed_issuer(std::string_view token);

struct verified_jwt : authentication {
  std::string signing_key = {};  // see `key_set::fingerprints`
};

/// Returns the token's user, metadata and remaining lifetime. `now` is the time since the Unix epoch.
/// Errors: `not_found` if `keys` lacks the token's key, so that newer keys might help; `unauthenticated`.
/// REQUIRES: `config` is valid.
result<verified_jwt> verify_jwt(std::string_view token, const key_set& keys, const jwt_issuer& config,
                                duration now);

inline bool has_unknown_key(const result<verified_jwt>& outcome) {
  return !outcome && outcome.error().code == code::not_found;
}

/// Returns true if `config.metadata` sets the metadata `key` from a claim.
bool is_set_from_claim(std::string_view key, const jwt_options& config);

}  // namespace troupe::gateway
