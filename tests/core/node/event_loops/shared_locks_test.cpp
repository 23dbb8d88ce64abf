// Counts how often a server's event loops take a lock that another thread also takes.
//
// The linker passes each `pthread_mutex_lock` of the framework through this file. The count includes all
// posts between threads, because the sender and the receiver of a post both lock the queue between them.
#include <array>
#include <map>
#include <thread>

#include <pthread.h>

#include "core/node/event_loops/probe.hpp"

using namespace loops;

namespace {

struct lock_record {
  std::thread::id first_thread;
  bool is_shared = false;
  std::size_t server_acquisitions = 0;
};

std::atomic<bool> is_counting{false};
thread_local bool is_server_loop = false;
pthread_mutex_t records_mutex = PTHREAD_MUTEX_INITIALIZER;
std::map<const pthread_mutex_t*, lock_record> records;

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker defines these names
extern "C" int __real_pthread_mutex_lock(pthread_mutex_t* mutex);
extern "C" int __wrap_pthread_mutex_lock(pthread_mutex_t* mutex) {
  if (is_counting.load(std::memory_order_relaxed)) {
    __real_pthread_mutex_lock(&records_mutex);
    auto& record = records.try_emplace(mutex, lock_record{std::this_thread::get_id()}).first->second;
    record.is_shared |= record.first_thread != std::this_thread::get_id();
    record.server_acquisitions += is_server_loop ? 1 : 0;
    pthread_mutex_unlock(&records_mutex);
  }
  return __real_pthread_mutex_lock(mutex);
}
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)

namespace {

/// Makes one call on each loop, and returns how many shared locks the server's loops took meanwhile.
std::size_t count_round(two_nodes& nodes) {
  is_counting = true;
  for (std::size_t loop = 0; loop < loop_count; ++loop)
    REQUIRE(nodes.send_from(loop, nodes.stub.locate()).get());
  is_counting = false;
  std::size_t count = 0;
  __real_pthread_mutex_lock(&records_mutex);
  for (const auto& [mutex, record] : std::exchange(records, {}))
    count += record.is_shared ? record.server_acquisitions : 0;
  pthread_mutex_unlock(&records_mutex);
  return count;
}

/// Returns the median of `count_round`. Some rounds include periodic work that is unrelated to calls, such as
/// health checks.
std::size_t shared_locks_per_round(placement runs_on) {
  two_nodes nodes({.runs_on = runs_on});
  node_access(nodes.server).engine().post_to_each_loop([](net::event_loop&) { is_server_loop = true; });
  node_access(nodes.server).await_loops();
  std::array<std::size_t, 200> counts{};
  for (auto& count : counts) count = count_round(nodes);
  std::ranges::sort(counts);
  MESSAGE(to_string(runs_on), ": ", std::ranges::count(counts, 0u), " of ", counts.size(),
          " rounds took no shared lock");
  return counts[counts.size() / 2];
}

}  // namespace

TEST_CASE("a call to a per_loop service takes no shared lock and posts nothing across loops") {
  CHECK(shared_locks_per_round(placement::per_loop) == 0);
}

TEST_CASE("the count detects the locks and posts of a service that all loops share") {
  CHECK(shared_locks_per_round(placement::event_loop) >= loop_count);
  CHECK(shared_locks_per_round(placement::pool) >= loop_count);
}
