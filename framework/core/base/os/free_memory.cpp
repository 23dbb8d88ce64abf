#include "base/os/free_memory.hpp"

#include <malloc.h>

#include "base/os/resource_limits.hpp"
#include "base/os/resource_usage.hpp"

namespace troupe::os {

void release_free_memory_before_copying(std::size_t bytes) {
  if (bytes < (1u << 20)) return;
  static const auto threshold = usable_memory() / 4 * 3;
  if (resident_bytes() + 2 * bytes > threshold) (void)::malloc_trim(0);
}

}  // namespace troupe::os
