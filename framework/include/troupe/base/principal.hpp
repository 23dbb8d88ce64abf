// A principal: the authenticated identity of a caller. Certificates hold it as a SPIFFE ID.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe {

/// The values of `principal::kind`.
namespace principal_kind {
inline constexpr std::string_view node = "node";      // a cluster member, identified by its node name
inline constexpr std::string_view client = "client";  // a program that only makes calls
inline constexpr std::string_view human_operator = "operator";
/// An end user that a gateway has authenticated; see end_user.hpp. The name is the subject.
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

}  // namespace troupe
