// Gives the free memory in malloc's cache back to the kernel.
#pragma once

#include <cstddef>

namespace troupe::os {

/// Releases malloc's cached free memory before a large message of size `bytes` is copied or encoded. malloc
/// maps new pages for a very large block instead of reusing its cache, so this lowers peak memory use. Does
/// nothing unless the container is nearly full, and can then take several milliseconds. Thread-safe.
void release_free_memory_before_copying(std::size_t bytes);

}  // namespace troupe::os
