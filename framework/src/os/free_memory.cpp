#include "os/free_memory.hpp"

#include <malloc.h>

namespace troupe::os {

void release_free_memory_before_copying(std::size_t bytes) {
  // glibc maps blocks of 32 MiB and more, and an encoded message is larger than the original.
  constexpr std::size_t large_bytes = 16u << 20;
  if (bytes >= large_bytes) (void)::malloc_trim(0);
}

}  // namespace troupe::os
