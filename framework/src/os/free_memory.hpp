// Returns the free memory that malloc keeps resident to the kernel.
#pragma once

#include <cstddef>

namespace troupe::os {

/// Call this before copying or encoding a message of `bytes`. malloc maps new pages for a very large block,
/// so the memory that it kept from earlier, smaller blocks would add to the peak. Does nothing below 16 MiB,
/// and can take some milliseconds above. Thread-safe.
void release_free_memory_before_copying(std::size_t bytes);

}  // namespace troupe::os
