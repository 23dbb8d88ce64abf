// Authorizes delegated requests: those that a gateway forwards for its client, and those that carry an end
// user.
#pragma once

#include <string_view>

#include <troupe/base/result.hpp>

#include "security/authorization/authorizer.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

/// Checks that `caller` may make `request` for the principal and the end user that it names. If so, records
/// them in the request, where the handler's context finds them. Errors: `permission_denied`;
/// `invalid_argument` if the end user is malformed.
result<void> authorize_delegated(incoming_request& request, const sender& caller,
                                 const security::authorizer& authorizer,
                                 const security::authorizer::method& target, std::string_view cluster);

}  // namespace troupe::server
