// Authorizes delegated requests: those that a gateway forwards for its client, and those that carry an end
// user.
#pragma once

#include <string_view>

#include <troupe/result.hpp>

#include "server/authorization/authorizer.hpp"
#include "server/incoming_request.hpp"

namespace troupe::server {

/// Returns the sender of the durable message that `request` delivers, or null if it delivers none.
/// REQUIRES: the request comes from `self`, this node, because no peer may name another as its sender.
std::shared_ptr<const sender> find_stored_sender(const incoming_request& request, const sender& self,
                                                 std::string_view cluster);

/// Checks that `caller` may make `request` for the principal and the end user that it names. If so, records
/// them in the request, where the handler's context finds them. Errors: `permission_denied`;
/// `invalid_argument` if the end user is malformed.
result<void> authorize_delegated(incoming_request& request, const sender& caller,
                                 const security::authorizer& authorizer,
                                 const security::authorizer::method& target, std::string_view cluster);

}  // namespace troupe::server
