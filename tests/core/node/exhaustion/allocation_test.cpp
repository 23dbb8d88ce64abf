// Out-of-memory tests. After an allocation fails, a node must either recover or abort with the reason. It
// must never keep running as an apparently healthy member that no longer responds to calls.
#include <atomic>
#include <cstdlib>
#include <exception>
#include <fstream>
#include <mutex>
#include <new>
#include <string>

#include <doctest/doctest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "core/api/lab.hpp"
#include "support/forked.hpp"

using namespace troupe;

namespace {

constexpr long never = 1'000'000'000;
std::atomic<long> allocations_left{never};  // successful allocations before the failures begin
constexpr long consecutive_failures = 3;
thread_local bool is_exempt = false;  // set on the test's own thread, whose allocations never fail

bool should_fail() {
  if (is_exempt || allocations_left.load(std::memory_order_relaxed) == never) return false;
  const auto left = allocations_left.fetch_sub(1);
  return left <= 0 && left > -consecutive_failures;
}

}  // namespace

// These operators are not inlined, because g++ would warn about a mismatched `new` and `free`.
[[gnu::noinline]] void* operator new(std::size_t size) {
  if (!should_fail())
    if (void* const memory = std::malloc(size != 0 ? size : 1)) return memory;
  throw std::bad_alloc();
}
[[gnu::noinline]] void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  return should_fail() ? nullptr : std::malloc(size != 0 ? size : 1);
}
[[gnu::noinline]] void operator delete(void* memory) noexcept { std::free(memory); }
[[gnu::noinline]] void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

namespace {

// Exit codes of the child process.
constexpr int exit_recovered = 0, exit_unresponsive = 3, exit_no_failure = 4;

/// A server node and a caller node. An alarm kills the process if it hangs.
struct node_pair {
  node_pair() {
    is_exempt = true;
    ::alarm(20);
    // If two threads call std::terminate at once, neither exception is printed, so block the second thread.
    std::set_terminate([] {
      static std::mutex terminate_mutex;
      terminate_mutex.lock();
      __gnu_cxx::__verbose_terminate_handler();
    });
    lab::host_bench(server, std::make_shared<lab::bench_state>());
  }

  bool responds() const { return static_cast<bool>(bench.echo("x").timeout(200ms).result().wait()); }
  bool eventually_responds(std::chrono::milliseconds timeout = 30s) const {
    return lab::eventually([this] { return responds(); }, timeout);
  }

  node server{lab::options_of("server")};
  node caller{lab::options_of("caller", {lab::address_of(server)})};
  client<lab::Bench> bench = caller.client<lab::Bench>();
};

/// Lets `index` allocations succeed and the next `consecutive_failures` fail while calls are running. Returns
/// the exit code for the child process, which tells whether the nodes recovered.
int run_with_failed_allocation(long index) {
  node_pair nodes;
  if (!nodes.eventually_responds()) return exit_unresponsive;
  allocations_left = index;
  for (int i = 0; i < 20 && allocations_left > -consecutive_failures; ++i) (void)nodes.responds();
  const bool failed = allocations_left <= 0;
  allocations_left = never;
  if (!nodes.eventually_responds(5s)) return exit_unresponsive;
  nodes.caller.stop();
  nodes.server.stop();
  return failed ? exit_recovered : exit_no_failure;
}

/// Limits the address space, as `ulimit -v` does, to its current size plus `extra_bytes`.
void limit_memory(std::size_t extra_bytes) {
  std::size_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const rlim_t max_bytes = pages * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)) + extra_bytes;
  const rlimit address_space{max_bytes, max_bytes};
  ::setrlimit(RLIMIT_AS, &address_space);
}

/// Requests 1 GiB of responses at once with only `extra_bytes` of memory to spare. The child process's exit
/// code tells whether the nodes recovered.
int run_with_memory_limit(std::size_t extra_bytes) {
  node_pair nodes;
  if (!nodes.eventually_responds()) return exit_unresponsive;
  limit_memory(extra_bytes);
  std::atomic<int> completed{0}, failed{0};
  for (int i = 0; i < 64; ++i)
    nodes.bench.bulk(16u << 20, {}).timeout(5s).then([&](const auto& reply) {
      failed += reply ? 0 : 1;
      ++completed;
    });
  if (!lab::eventually([&] { return completed == 64; }, 10s)) return exit_unresponsive;
  if (!nodes.eventually_responds(5s)) return exit_unresponsive;
  ::_exit(failed > 0 ? exit_recovered : exit_no_failure);
}

/// Checks that the child either recovered or aborted with `bad_alloc`. Returns true if it recovered from a
/// failed allocation.
bool check_outcome(const test::child_result& child) {
  CAPTURE(child.stderr_text);
  if (child.aborted) {
    CHECK(child.stderr_text.find("bad_alloc") != std::string::npos);
    return false;
  }
  REQUIRE_MESSAGE(WIFEXITED(child.status), "signal ", WTERMSIG(child.status));
  CHECK(WEXITSTATUS(child.status) != exit_unresponsive);
  return WEXITSTATUS(child.status) == exit_recovered;
}

}  // namespace

TEST_CASE("after any failed allocation a node recovers or aborts with the reason") {
  int aborted = 0;
  int recovered = 0;
  for (long index = 0; index < 120; ++index) {
    CAPTURE(index);
    const auto child = test::run_forked([&] { ::_exit(run_with_failed_allocation(index)); });
    recovered += check_outcome(child) ? 1 : 0;
    aborted += child.aborted ? 1 : 0;
  }
  MESSAGE(aborted, " aborted, ", recovered, " recovered");
  CHECK(aborted + recovered > 60);
}

TEST_CASE("a node that exceeds its memory limit recovers or aborts with the reason") {
  for (const std::size_t megabytes : {64, 200}) {
    CAPTURE(megabytes);
    (void)check_outcome(test::run_forked([&] { ::_exit(run_with_memory_limit(megabytes << 20)); }));
  }
}
