// An end user: the person or program that a gateway has authenticated, for example with a JWT. Handlers read
// it with `context::user`, and calls made with a context pass it on. See
// framework/docs/guides/authentication.md.
//
//   const auto ann = troupe::end_user("ann").add_claim("roles", "rider").add_claim("roles", "admin");
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe {

/// A value type. The const members are thread-safe.
class end_user {
 public:
  /// Names and values. A claim that is a list has one entry for each of its values.
  using claim_list = std::vector<std::pair<std::string, std::string>>;

  /// The limit that OpenID Connect sets for a subject.
  static constexpr std::size_t max_subject_bytes = 255;
  /// The limit on `bytes()`. Every call in a chain carries the user, so prefer a few short claims.
  static constexpr std::size_t max_bytes = 16u << 10;

  explicit end_user(std::string subject, std::string issuer = {});

  /// Returns the user's id, such as "auth0|123". It is the claim `sub` of a JWT.
  const std::string& subject() const { return subject_; }
  /// Returns the identity provider, which is the claim `iss` of a JWT. It may be empty.
  const std::string& issuer() const { return issuer_; }
  /// Returns "user:SUBJECT", the form that authorization rules and logs use.
  std::string principal_name() const;

  const claim_list& claims() const { return claims_; }
  /// Returns the first value of a claim, or an empty string if there is none. A nested claim of a JWT has a
  /// dotted name, such as "realm_access.roles".
  std::string_view claim(std::string_view name) const;
  /// Returns true if the claim `name` equals `value`, or is a list that contains `value`.
  bool has_claim(std::string_view name, std::string_view value) const;
  /// Adds a value to a claim. To build a list, call it again with the same name.
  end_user& add_claim(std::string name, std::string value);

  /// Returns the size of all strings, plus 32 bytes for each entry of `claims()`.
  std::size_t bytes() const { return bytes_; }
  /// Returns `invalid_argument` if the user exceeds `max_bytes`, or if the subject is empty, is too long or
  /// has control characters. Handlers see only valid users, so they can log the subject as it is.
  result<void> validate() const;

  friend bool operator==(const end_user&, const end_user&) = default;

 private:
  std::string subject_;
  std::string issuer_;
  claim_list claims_;
  std::size_t bytes_;
};

}  // namespace troupe
