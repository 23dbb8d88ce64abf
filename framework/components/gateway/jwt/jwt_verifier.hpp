// Validates a signed JSON Web Token (RFC 7519) as RFC 8725 recommends, and turns its claims into an end user.
// Sans-IO: the caller supplies the keys and the time.
#pragma once

#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/authenticator.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "gateway/config/options.hpp"

struct evp_pkey_st;  // OpenSSL's EVP_PKEY

namespace troupe::gateway {

/// A JSON Web Key Set (JWKS, RFC 7517): the public keys with which an issuer signs its tokens. OpenSSL does
/// the cryptography. Immutable, and therefore thread-safe.
class key_set {
 public:
  /// Bounds the work for a token that names no key, which is checked against all of them.
  static constexpr std::size_t max_keys = 100;
  static constexpr std::size_t min_rsa_bits = 2048;

  /// Parses a JWKS. It skips the keys that cannot verify signatures safely: symmetric keys, encryption keys,
  /// short RSA keys, malformed keys and unknown types. Returns `invalid_argument` if no key remains, or more
  /// than `max_keys`.
  static result<key_set> parse(std::string_view text);

  bool empty() const { return keys_.empty(); }
  std::set<std::string> fingerprints() const;
  /// Returns the fingerprint of the key that has signed `token`, whose header has the given `algorithm` and
  /// `key_id`. A key verifies only the algorithms of its own type and curve. If `key_id` is empty, all such
  /// keys are tried. Errors: `unauthenticated` if the key `key_id` is in this set; otherwise `not_found`.
  result<std::string> verify(std::string_view token, std::string_view algorithm,
                             std::string_view key_id) const;

  /// For internal use.
  struct key {
    std::string id;
    std::vector<std::string> algorithms;
    std::shared_ptr<evp_pkey_st> public_key;
    std::string fingerprint;  // a hash of `public_key`, because an issuer may reuse an id
  };

 private:
  std::vector<key> keys_;
};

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
