// Chooses the number of event loops and pool threads of a node.
#pragma once

#include <troupe/options/node_options.hpp>
#include <troupe/result.hpp>

namespace troupe {

/// Replaces unset and automatic values of `event_loops` and `pool_threads` with the numbers that apply to
/// this process. Fails with `invalid_argument` if `TROUPE_EVENT_LOOPS` is invalid.
result<void> resolve_thread_counts(node_options& options);

}  // namespace troupe
