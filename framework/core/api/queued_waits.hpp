// The wait for a permit that `async_semaphore` and `connection_pool` share.
#pragma once

#include <memory>

#include <troupe/synchronization.hpp>

namespace troupe {

/// Behaves as `async_semaphore::acquire`. `resource` names the permit in errors, and must outlive the task.
task<async_semaphore::permit> acquire_permit(std::shared_ptr<runtime::semaphore> source, const char* resource,
                                             detail::wait_kind kind);

}  // namespace troupe
