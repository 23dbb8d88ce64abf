// The waits that outlast a cancellation. A lock, a sleep and a thread end by themselves, so authors do not
// guard them, and a handler that may write must get past them. Only one that would otherwise never end is
// stopped.
#pragma once

#include <functional>
#include <memory>

#include <troupe/context.hpp>

namespace troupe {

/// Returns true if `ctx`, which may be null, belongs to a request whose method is not `readOnly`.
bool may_write(const context* ctx);

/// Returns what a permit must keep while the request of `ctx`, which may be null, holds it.
std::shared_ptr<const void> mark_as_holder(const context* ctx);

/// The last resort against a deadlock or a polling loop. Once the request is cancelled and past its deadline,
/// it logs an error and calls `give_up` if the awaited lock has made no progress for a minute, and the
/// request holds a lock itself. Without `last_progress`, the wait is a sleep, and the handler may sleep for a
/// minute in all. Destroy the result when the wait ends. `awaited` names the wait in the log, and must
/// outlive the result.
[[nodiscard]] std::shared_ptr<void> give_up_if_overdue(const context& ctx, const char* awaited,
                                                       std::function<time_point()> last_progress,
                                                       std::function<void()> give_up);

}  // namespace troupe
