#include "wire/receive_buffer.hpp"

#include <atomic>

#include <sys/mman.h>

#include "wire/chunks.hpp"
#include "wire/malloc_thresholds.hpp"

namespace troupe::wire {

namespace {

constexpr std::size_t max_heap_bytes = 64u << 20;
/// The total size of the large buffers currently allocated with malloc, across all nodes in this process.
std::atomic<std::size_t> heap_bytes{0};

}  // namespace

std::shared_ptr<capnp::word[]> allocate_receive_buffer(std::size_t words) {
  const auto bytes = words * sizeof(capnp::word);
  if (bytes <= max_unchunked_bytes) return std::make_shared_for_overwrite<capnp::word[]>(words);
  if (heap_bytes.load(std::memory_order_relaxed) + bytes > max_heap_bytes) {
    void* const mapped = ::mmap(nullptr, bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    // `mmap` can fail because the process has too many mappings. Fall back to the heap in that case.
    if (mapped != MAP_FAILED)
      return {static_cast<capnp::word*>(mapped), [bytes](capnp::word* buffer) { ::munmap(buffer, bytes); }};
  }
  raise_malloc_thresholds_for(bytes);
  auto* const allocated = static_cast<capnp::word*>(::operator new(bytes));
  heap_bytes.fetch_add(bytes, std::memory_order_relaxed);
  return {allocated, [bytes](capnp::word* buffer) {
            ::operator delete(buffer);
            heap_bytes.fetch_sub(bytes, std::memory_order_relaxed);
          }};
}

}  // namespace troupe::wire
