// What becomes of a node where an allocation fails: it goes on, or its process ends and says why. One that
// lives on, answers nothing and tells its cluster that it is well is what must not come of it.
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

#include "api/lab.hpp"
#include "forked.hpp"

using namespace troupe;

namespace {

constexpr long never = 1'000'000'000;
std::atomic<long> allocations_left{never};  // until one fails, and the next few
constexpr long fail_together = 3;
thread_local bool is_spared = false;  // the test's own

bool fails() {
  if (is_spared || allocations_left.load(std::memory_order_relaxed) == never) return false;
  const auto left = allocations_left.fetch_sub(1);
  return left <= 0 && left > -fail_together;
}

}  // namespace

// Not inlined: g++ would warn of a new that meets a free.
[[gnu::noinline]] void* operator new(std::size_t size) {
  if (!fails())
    if (void* const made = std::malloc(size != 0 ? size : 1)) return made;
  throw std::bad_alloc();
}
[[gnu::noinline]] void operator delete(void* what) noexcept { std::free(what); }
[[gnu::noinline]] void operator delete(void* what, std::size_t) noexcept { std::free(what); }

namespace {

constexpr int went_on = 0, is_dead_inside = 3, had_room = 4;

/// A node with a service and one that calls it, in a process that dies of hanging.
struct stage {
  stage() {
    is_spared = true;
    ::alarm(20);
    // Of two threads that end at once the C++ runtime names neither one's reason: the second waits.
    std::set_terminate([] {
      static std::mutex one_at_a_time;
      one_at_a_time.lock();
      __gnu_cxx::__verbose_terminate_handler();
    });
    lab::host_bench(server, std::make_shared<lab::notes>());
  }

  bool answers() const { return static_cast<bool>(bench.echo("x").timeout(200ms).wait()); }
  bool comes_to_answer(std::chrono::milliseconds limit = 30s) const {
    return lab::eventually([this] { return answers(); }, limit);
  }

  node server{lab::options_of("server")};
  node caller{lab::options_of("caller", {lab::address_of(server)})};
  client<lab::Bench> bench = caller.client<lab::Bench>();
};

/// One of its allocations fails, the `which`-th, and the next few.
int outcome_of(long which) {
  stage both;
  if (!both.comes_to_answer()) return is_dead_inside;
  allocations_left = which;
  for (int i = 0; i < 20 && allocations_left > -fail_together; ++i) (void)both.answers();
  const bool failed = allocations_left <= 0;
  allocations_left = never;
  if (!both.comes_to_answer(5s)) return is_dead_inside;
  both.caller.stop();
  both.server.stop();
  return failed ? went_on : had_room;
}

/// As `ulimit -v` or a full machine does it, with room for so much more.
void limit_memory(std::size_t more) {
  std::size_t pages = 0;
  std::ifstream("/proc/self/statm") >> pages;
  const rlim_t most = pages * static_cast<std::size_t>(::sysconf(_SC_PAGESIZE)) + more;
  const rlimit limit{most, most};
  ::setrlimit(RLIMIT_AS, &limit);
}

/// Asked for a gigabyte at once where there is a tenth of it.
int outcome_within(std::size_t more) {
  stage both;
  if (!both.comes_to_answer()) return is_dead_inside;
  limit_memory(more);
  std::atomic<int> back{0}, failed{0};
  for (int i = 0; i < 64; ++i)
    both.bench.bulk([](auto to) { to.setBytes(16u << 20); }).timeout(5s).then([&](const auto& reply) {
      failed += reply ? 0 : 1;
      ++back;
    });
  if (!lab::eventually([&] { return back == 64; }, 10s)) return is_dead_inside;
  if (!both.comes_to_answer(5s)) return is_dead_inside;
  ::_exit(failed > 0 ? went_on : had_room);
}

/// Whether it went on; it may as well end, and say why.
bool goes_on_or_ends(const test::ending& seen) {
  CAPTURE(seen.said);
  if (seen.aborted) {
    CHECK(seen.said.find("bad_alloc") != std::string::npos);
    return false;
  }
  REQUIRE_MESSAGE(WIFEXITED(seen.status), "signal ", WTERMSIG(seen.status));
  CHECK(WEXITSTATUS(seen.status) != is_dead_inside);
  return WEXITSTATUS(seen.status) == went_on;
}

}  // namespace

TEST_CASE("wherever an allocation fails, a node goes on or ends, and says why") {
  int ended = 0;
  int lived = 0;
  for (long which = 0; which < 120; ++which) {
    CAPTURE(which);
    const auto seen = test::end_of([&] { ::_exit(outcome_of(which)); });
    lived += goes_on_or_ends(seen) ? 1 : 0;
    ended += seen.aborted ? 1 : 0;
  }
  MESSAGE(ended, " ended, ", lived, " went on");
  CHECK(ended + lived > 60);
}

TEST_CASE("under a limit of memory a node that is asked for more goes on or ends, and says why") {
  for (const std::size_t megabytes : {64, 200}) {
    CAPTURE(megabytes);
    (void)goes_on_or_ends(test::end_of([&] { ::_exit(outcome_within(megabytes << 20)); }));
  }
}
