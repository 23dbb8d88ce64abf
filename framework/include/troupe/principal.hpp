// The authenticated identities behind a call. A `principal` is the caller; certificates hold it as a SPIFFE
// ID. An `end_user` is the person or program that a gateway has authenticated, for example with a JWT. See
// framework/docs/guides/authentication.md.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/result.hpp>

namespace troupe {

/// The values of `principal::kind`.
namespace principal_kind {
inline constexpr std::string_view node = "node";      // a cluster member, identified by its node name
inline constexpr std::string_view client = "client";  // a program that only makes calls
inline constexpr std::string_view human_operator = "operator";
/// An end user that a gateway has authenticated; see `end_user`. The name is the subject.
inline constexpr std::string_view user = "user";
/// An unauthenticated caller of a gateway. Such a principal has no name and never has a certificate.
inline constexpr std::string_view anonymous = "anonymous";
}  // namespace principal_kind

struct principal {
  std::string cluster;
  std::string kind;
  std::string name;

  friend bool operator==(const principal&, const principal&) = default;
};

/// Returns the SPIFFE ID, "spiffe://CLUSTER/KIND/NAME", or else "user:SUBJECT" or "anonymous".
std::string to_string(const principal& identity);
/// Parses the SPIFFE ID of a node, client or operator. Returns `invalid_argument` for any other string.
result<principal> parse_principal(std::string_view uri);

/// Returns the form used in authorization rules and tokens: "node:cart-1", "client:web" or "anonymous".
std::string short_name(const principal& identity);
/// Parses the output of `short_name`, such as "client:web", into a principal of `cluster`.
principal principal_from_short_name(std::string_view cluster, std::string_view name);
/// Returns the kind in a short name: "client" for "client:web".
std::string_view kind_of(std::string_view name);
/// Returns true if `name` is a well-formed "client:NAME" or "operator:NAME".
bool is_external_principal(std::string_view name);

/// Handlers read the end user with `context::user`, and calls made with a context pass it on. It is a value
/// type, and its const members are thread-safe.
///
///     const auto ann = troupe::end_user("ann").add_claim("roles", "rider").add_claim("roles", "admin");
class end_user {
 public:
  /// Names and values. A claim that is a list has one entry for each of its values.
  using claim_list = std::vector<std::pair<std::string, std::string>>;

  /// The limit that OpenID Connect sets for a subject.
  static constexpr std::size_t max_subject_bytes = 255;
  /// The limit on `bytes()`. Every call in a chain carries the user, so prefer a few short claims.
  static constexpr std::size_t max_bytes = 16u << 10;

  explicit end_user(std::string subject, std::string issuer = {});

  /// Returns the user's id, such as "auth0|123". It is the claim `sub` of a JWT, or "NAME(SUB)" if the JWT
  /// is from one of `jwt_options::other_issuers`.
  const std::string& subject() const { return subject_; }
  /// Returns the identity provider, which is the claim `iss` of a JWT. It may be empty.
  const std::string& issuer() const { return issuer_; }
  /// Returns "user:SUBJECT", the form that authorization rules and logs use.
  std::string principal_name() const;

  const claim_list& claims() const { return claims_; }
  /// Returns the first value of a claim, or an empty string if it is missing. A nested claim of a JWT has a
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
