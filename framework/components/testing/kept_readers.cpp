#include "testing/kept_readers.hpp"

#include <atomic>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <string_view>
#include <utility>

#include <capnp/message.h>
#include <sys/mman.h>
#include <unistd.h>

#include "wire/reader_guard.hpp"

namespace troupe::testing {

namespace {

/// The size of the address range for copies. Only the copies that are in use take memory.
constexpr std::size_t region_bytes = std::size_t{16} << 30;
/// Each copy can add two memory mappings, and Linux allows a process 65,530 by default.
constexpr int max_live_copies = 10'000;

constexpr std::string_view kept_reader_report =
    "troupe: a Cap'n Proto Reader was used after its message was released. A Reader is valid only until its "
    "handler returns, or while its response or stream_item exists. Copy the data that you keep, or use value "
    "types. See framework/docs/guides/zero-copy.md.\n";

std::atomic<std::byte*> region = nullptr;
std::atomic<std::size_t> used_region_bytes = 0;
std::atomic<int> live_copies = 0;

std::mutex detection_mutex;  // guards the next two variables, except in the signal handler
int detection_users = 0;
struct sigaction previous_segv_action;

/// Reserves an address range, or replaces the pages at `start`. Returns null if that fails.
std::byte* map_inaccessible(void* start, std::size_t bytes) {
  const int flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | (start != nullptr ? MAP_FIXED : 0);
  void* const mapped = ::mmap(start, bytes, PROT_NONE, flags, -1, 0);
  return mapped == MAP_FAILED ? nullptr : static_cast<std::byte*>(mapped);
}

/// Returns zeroed memory on pages that have never been used, or null.
wire::guarded_copy allocate_pages(std::size_t min_bytes) {
  static const auto page_bytes = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  const auto bytes = (min_bytes + page_bytes - 1) / page_bytes * page_bytes;
  if (live_copies >= max_live_copies) return nullptr;
  const auto offset = used_region_bytes.fetch_add(bytes);
  if (offset + bytes > region_bytes || ::mprotect(region + offset, bytes, PROT_READ | PROT_WRITE) != 0)
    return nullptr;
  ++live_copies;
  return {region + offset, [bytes](void* pages) {
            map_inaccessible(pages, bytes);
            --live_copies;
          }};
}

wire::guarded_copy copy_to_own_pages(capnp::AnyPointer::Reader& source) {
  try {
    const std::size_t size = source.targetSize().wordCount + 1;
    auto pages = allocate_pages(size * sizeof(capnp::word));
    if (!pages) return nullptr;
    auto* const words = static_cast<capnp::word*>(pages.get());
    capnp::FlatMessageBuilder(kj::arrayPtr(words, size)).getRoot<capnp::AnyPointer>().set(source);
    source = capnp::readMessageUnchecked<capnp::AnyPointer>(words);
    return pages;
  } catch (const kj::Exception&) {
    return nullptr;  // the message is malformed, and the application must see it as it would in production
  }
}

// After this handler returns, the instruction faults again and reaches the previous handler. That one may
// chain back to this one, so it gets only one turn.
void report_kept_reader(int, siginfo_t* info, void*) {
  const auto offset =
      reinterpret_cast<std::uintptr_t>(info->si_addr) - reinterpret_cast<std::uintptr_t>(region.load());
  if (offset < region_bytes)
    (void)!::write(STDERR_FILENO, kept_reader_report.data(), kept_reader_report.size());
  const auto next = std::exchange(previous_segv_action, {});
  ::sigaction(SIGSEGV, &next, nullptr);
  if (info->si_code <= 0) std::raise(SIGSEGV);  // a signal that a process has sent does not repeat by itself
}

// Test frameworks replace the handler for each test case, so it is not enough to install it once.
void install_segv_handler() {
  struct sigaction action {};
  ::sigaction(SIGSEGV, nullptr, &action);
  if (action.sa_sigaction == report_kept_reader) return;
  previous_segv_action = std::exchange(action, {});
  action.sa_sigaction = report_kept_reader;
  action.sa_flags = SA_SIGINFO | SA_ONSTACK;
  ::sigaction(SIGSEGV, &action, nullptr);
}

}  // namespace

void start_detecting_kept_readers() {
  const std::lock_guard lock(detection_mutex);
  ++detection_users;
  if (region == nullptr) region = map_inaccessible(nullptr, region_bytes);
  if (region == nullptr) return;  // `ulimit -v` is too low
  install_segv_handler();
  wire::installed_reader_guard = copy_to_own_pages;
}

void stop_detecting_kept_readers() {
  const std::lock_guard lock(detection_mutex);
  if (--detection_users == 0) wire::installed_reader_guard = nullptr;
}

}  // namespace troupe::testing
