// Memory for a message that is about to be received.
#pragma once

#include <cstddef>
#include <memory>

#include <capnp/common.h>

namespace troupe::wire {

/// Returns uninitialized memory for `words` words. Its pages become resident as they are written.
///
/// malloc reuses freed memory, which is fast, but keeps it resident. A peer that announces many messages and
/// completes them one by one would thus leave all of them resident. So large buffers take at most 64 MiB from
/// malloc at a time, over the whole process. Further ones are mapped, and return to the kernel when they are
/// freed. Thread-safe. Throws std::bad_alloc.
std::shared_ptr<capnp::word[]> allocate_receive_buffer(std::size_t words);

}  // namespace troupe::wire
