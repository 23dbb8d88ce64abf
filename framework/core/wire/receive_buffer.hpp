// Allocates the buffers into which messages are received.
#pragma once

#include <cstddef>
#include <memory>

#include <capnp/common.h>

namespace troupe::wire {

/// Returns uninitialized memory for `words` words. Its pages become resident as they are written.
/// Thread-safe. Throws `std::bad_alloc`.
///
/// malloc is fast because it reuses freed memory, but it keeps that memory resident. A peer that starts many
/// large messages and completes them one by one could thus make all of their buffers resident. The process
/// therefore takes at most 64 MiB of large buffers from malloc at a time. Further buffers use `mmap`, and are
/// returned to the kernel when they are freed.
std::shared_ptr<capnp::word[]> allocate_receive_buffer(std::size_t words);

}  // namespace troupe::wire
