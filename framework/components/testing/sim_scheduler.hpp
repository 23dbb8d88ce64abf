// The discrete-event scheduler of a simulation. It owns the virtual clock and runs all simulated processes on
// one thread. A process runs the jobs of its event loops one at a time.
//
// Events run in time order, and simultaneous events in the order in which they were scheduled. Each job and
// each packet (see network.hpp) gets a random delay, and a random one of the process's loops runs next, so
// different random seeds produce different interleavings.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <stdexcept>
#include <string>
#include <string_view>

#include <troupe/random.hpp>
#include <troupe/time.hpp>

#include "net/event_loop.hpp"

namespace troupe::testing {

/// One simulated process instance of a node. A restart creates a new one.
struct process {
  struct job {
    net::event_loop* loop;
    std::function<void()> work;
  };

  std::string name;
  /// Each process has its own random number generator, so that removing a fault from a failing run changes
  /// the behavior of other processes as little as possible.
  random_source random;
  duration job_delay{0};   // extra delay before each job, to simulate a slow node
  duration clock_skew{0};  // offset of the wall clock
  bool is_frozen = false;
  bool is_killed = false;  // if true, queued jobs still run to clean up, but timers and sockets are dead

  std::deque<job> jobs;
  bool is_job_scheduled = false;
  time_point busy_until{};  // the end of the latest job
};

class sim_scheduler {
 public:
  /// The default limit of `run_until`, in virtual time. A test that waits longer is considered stuck.
  static constexpr duration max_wait = 1h;
  static constexpr time_point start_time{24h};

  time_point now() const { return now_; }
  /// Returns the time and advances it slightly, so that a loop that spins on the clock terminates.
  time_point read_clock() { return now_ += 20ns; }
  std::uint64_t steps() const { return steps_; }

  /// Schedules `action` to run at `time`. It runs outside any simulated process, so it may block.
  void schedule_at(time_point time, std::function<void()> action) {
    events_.emplace(time, std::move(action));
  }
  /// Queues a job on an event loop of the process `target`.
  void post(process& target, process::job job);
  void thaw(process& target);
  /// Makes the current job take `amount` longer, like a computation on the process's only core. Other
  /// processes are not delayed: the clock runs ahead until the job ends, and is then set back. REQUIRES:
  /// called from a job.
  void consume_cpu(duration amount) {
    now_ += amount;
    job_cpu_time_ += amount;
  }
  /// The simulated process that is running or being started. Null while the test's own code runs.
  process* current = nullptr;
  /// Called after each job that a simulated process runs.
  std::function<void()> after_job;

  /// Runs events until `is_done` returns true. Throws `std::runtime_error` if that takes longer than `limit`
  /// in virtual time, or if called from inside a simulated process.
  void run_until(const std::function<bool()>& is_done, duration limit = max_wait);

  /// The string to which `add_trace` appends lines. Null if tracing is off.
  std::string* trace = nullptr;
  void add_trace(const process& source, std::string_view message) const;

 private:
  void schedule_job(process& target);
  void run_job(process& target);

  time_point now_ = start_time;
  std::uint64_t steps_ = 0;
  bool is_in_job_ = false;
  duration job_cpu_time_{0};
  std::multimap<time_point, std::function<void()>> events_;
};

}  // namespace troupe::testing
