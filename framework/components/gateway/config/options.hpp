// Validates the gateway's options. The source file also adds them to the option registry.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include <troupe/result.hpp>

#include "node/config/gateway_options.hpp"

namespace troupe::gateway {

/// Returns `invalid_argument` if an option is out of bounds or conflicts with another option.
result<void> validate_options(const options& config);

/// Returns the options of the port on which an attached gRPC server makes its outgoing calls. It has the
/// limits of the node's own `gateway`, but none of its credentials or routes.
options outbound_options(const gateway_options& gateway, std::size_t max_message_bytes);

/// The options that apply to the tokens of one issuer.
struct jwt_issuer : jwt_options {
  std::string name = {};  // empty for `gateway.jwt.issuer`
};

/// Returns `gateway.jwt.issuer` and then `gateway.jwt.other_issuers`, or no issuer if JWTs are disabled.
/// Errors: `invalid_argument` if an option is missing or malformed.
result<std::vector<jwt_issuer>> parse_jwt_issuers(const jwt_options& config);

}  // namespace troupe::gateway
