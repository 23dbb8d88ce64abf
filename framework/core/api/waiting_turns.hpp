// The turns of virtual actors that are waiting for a request. They travel with nested calls, so that an actor
// can detect a call cycle.
#pragma once

#include <vector>

#include <troupe/context.hpp>

#include "server/incoming_request.hpp"

namespace troupe {

/// Returns the turns that are waiting for the request of `ctx`, outermost first. Only a node or a caller
/// without a certificate can name any.
inline std::vector<wire::waiting_turn> waiting_turns_of(const context& ctx) {
  if (!detail::context_access::has_request(ctx)) return {};
  const auto& request = detail::context_access::request(ctx);
  if (!request.head.caller->is_node()) return {};
  return wire::read_waiting_turns(request.message);
}

}  // namespace troupe
