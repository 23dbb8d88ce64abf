// A principal: the authenticated identity of a caller. Certificates hold it as a SPIFFE ID.
#pragma once

#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe {

/// What a certificate is given out for.
namespace principal_kind {
inline constexpr std::string_view node = "node";      // a member, by its name
inline constexpr std::string_view client = "client";  // a program that only calls
inline constexpr std::string_view human_operator = "operator";
/// A gateway's caller without credentials. It has no name, and no certificate is issued for it.
inline constexpr std::string_view anonymous = "anonymous";
}  // namespace principal_kind

struct principal {
  std::string cluster;
  std::string kind;
  std::string name;

  friend bool operator==(const principal&, const principal&) = default;
};

/// "spiffe://CLUSTER/KIND/NAME", as in spiffe://shop/node/cart-1; or "anonymous".
std::string to_string(const principal& who);
/// Errors: invalid_argument for anything else.
result<principal> parse_principal(std::string_view uri);

/// The form that rules and tokens use: "node:cart-1", "client:web" or "anonymous".
std::string short_name(const principal& identity);
/// The inverse of `short_name`.
principal principal_from_short_name(std::string_view cluster, std::string_view name);
/// Whether `name` is a well-formed "client:NAME" or "operator:NAME".
bool is_external_principal(std::string_view name);

}  // namespace troupe
