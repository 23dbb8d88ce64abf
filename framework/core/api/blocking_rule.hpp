// When a thread may block in `wait()`, for calls and for streams.
#pragma once

#include <optional>

#include "router/channel.hpp"
#include "runtime/run_queue.hpp"

namespace troupe::detail {

struct blocking_rejection {
  const char* reason;
  const char* hint;
};

/// Returns a rejection in an actor and on the event loop, where blocking would stall other work, and in a
/// forked child, where the wait would never end. `alternative` is the remedy for the first two cases.
inline std::optional<blocking_rejection> why_not_block(const router::channel& channel,
                                                       const char* alternative) {
  if (runtime::run_queue::current() || channel.is_on_event_loop())
    return blocking_rejection{"wait() would block an actor's thread", alternative};
  if (!channel.is_in_this_process())
    return blocking_rejection{"this client belongs to the parent process", "create a node after fork()"};
  return std::nullopt;
}

}  // namespace troupe::detail
