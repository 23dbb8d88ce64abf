// Keeps glibc from returning the memory of each large message to the kernel.
#pragma once

#include <cstddef>
#include <cstdlib>

namespace troupe::wire {

/// Call this before allocating `bytes` for a message. Thread-safe.
///
/// glibc shrinks a heap once its free space is twice the largest block that it has freed; see
/// M_MMAP_THRESHOLD in mallopt(3). A call frees more than that: a request, a value and a response. The next
/// call would then have a page fault for each page, which more than doubles its time. So the first large
/// message frees an untouched block of 8 MiB. Unlike mallopt, that does not override a program's settings.
inline void raise_malloc_thresholds_for(std::size_t bytes) {
  constexpr std::size_t large_bytes = 32u << 10;  // A few of these exceed the initial threshold of 128 KiB.
  constexpr std::size_t raised_threshold = 8u << 20;
  if (bytes < large_bytes) return;
  [[maybe_unused]] static const bool is_raised = [] {
    void* volatile block = std::malloc(raised_threshold);  // The compiler would omit an unused block.
    std::free(block);
    return true;
  }();
}

}  // namespace troupe::wire
