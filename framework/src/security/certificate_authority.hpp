// A cluster's own certificate authority, in one file: for development, and for who has no other one.
//
// ECDSA with P-256. What it gives out serves both ends of a link.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/base/principal.hpp>
#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>

namespace troupe::security {

/// A new root: its private key and its certificate, in PEM. `now`: seconds since 1970. REQUIRES: the name is
/// one.
std::string make_authority(std::string_view cluster, duration valid, std::int64_t now);

/// What `who` shows, as credentials.hpp has it: a new private key, the certificate, and the root. It does not
/// outlast the root. Errors: invalid_argument where `authority` is none; failed_precondition where it has
/// ended.
result<std::string> issue(std::string_view authority, const principal& who, duration valid, std::int64_t now);

/// The roots in a text, without any private key: to be believed as well, add them to what a node shows.
std::string roots_in(std::string_view pem);

}  // namespace troupe::security
