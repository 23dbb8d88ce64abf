// Authorizes delegated requests: those that a gateway forwards for its client, and those that carry an end
// user.
#pragma once

#include <string_view>

#include <troupe/result.hpp>

#include "server/authorization/authorizer.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

/// If this node has made `request` to deliver a durable message, makes the message's sender the caller.
void restore_stored_sender(incoming_request& request, std::string_view cluster);

/// Checks that the caller may make `request` for the principal and the end user that it names. If so, records
/// them in the request, where the handler's context finds them. Errors: `permission_denied`;
/// `invalid_argument` if the end user is malformed.
result<void> authorize_delegated(incoming_request& request, const security::authorizer& authorizer,
                                 std::string_view cluster);

}  // namespace troupe::server
