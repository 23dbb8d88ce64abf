// Broadcast: one call becomes a call for each replica, pinned to that replica's node.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <vector>

#include "router/outgoing_call.hpp"

namespace troupe::router {

/// Returns an unsent copy of `broadcast` for each of `nodes`, which must not be empty. When all copies have
/// completed, fails `broadcast` if any of them has failed, and passes it to `on_complete`.
std::vector<call_ptr> split_broadcast(const call_ptr& broadcast, std::span<const node_id> nodes,
                                      std::function<std::string(node_id)> name_of,
                                      std::function<void(call_ptr)> on_complete);

}  // namespace troupe::router
