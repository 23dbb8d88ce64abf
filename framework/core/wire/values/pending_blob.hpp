// Lets a message builder skip the zeroing of memory that a string or byte array is about to overwrite.
#pragma once

#include <cstddef>

namespace troupe::wire {

/// The size of the large blob for which `write_blob` is allocating space on this thread, or else 0. The size
/// cannot be an argument, because the call to `message_builder::allocateSegment` goes through Cap'n Proto.
inline constinit thread_local std::size_t pending_blob_bytes = 0;

}  // namespace troupe::wire
