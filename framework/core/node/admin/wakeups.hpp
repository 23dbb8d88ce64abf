// The sending side of `Admin.wakeActors`.
#pragma once

#include <string>
#include <vector>

#include "node/admin/managed_node.hpp"

namespace troupe {

/// Implements `runtime_context::send_wakeups`. It makes no call if `owner` is `node` itself.
void send_wakeups(managed_node& node, node_id owner, const std::string& service,
                  std::vector<virtual_actors::wakeup> actors);

}  // namespace troupe
