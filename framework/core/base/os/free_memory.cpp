#include "base/os/free_memory.hpp"

#include <malloc.h>

namespace troupe::os {

void release_free_memory_before_copying(std::size_t bytes) {
  // glibc always maps new pages for blocks of 32 MiB or more, instead of reusing its free memory. The
  // threshold is half of that size, because the encoded copy may be larger than the message.
  constexpr std::size_t large_bytes = 16u << 20;
  if (bytes >= large_bytes) (void)::malloc_trim(0);
}

}  // namespace troupe::os
