// Checks a traffic policy against the schema and the replicas of the running service, which the parser does
// not know.
#pragma once

#include "connection.hpp"
#include "node/config/traffic_policy_file.hpp"

namespace troupe::command {

/// Throws `command_error` if a setting of `proposed` cannot work, and warns on stderr if one has no effect
/// yet. A problem that the `current` policy has too is only a warning, so that it cannot block an urgent
/// change.
void check_policy(const connection& cluster, const policy_table& proposed,
                  const rpc::traffic_policy& current);

}  // namespace troupe::command
