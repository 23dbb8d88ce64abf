// The simulated operating system: a `net::os_interface` backed by the simulation's scheduler and network. It
// replaces the real one on the creating thread for the lifetime of the object. All nodes share one CAF actor
// system, whose own threads stay idle.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include "runtime/actor_runtime.hpp"
#include "runtime/inbox.hpp"
#include "testing/network.hpp"
#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

class simulated_kernel final : public network {
 public:
  explicit simulated_kernel(std::uint64_t seed);
  ~simulated_kernel();

  testing::sim_scheduler& scheduler() { return scheduler_; }
  /// Creates a process, which lives as long as this kernel.
  process& add_process(const std::string& name);
  /// Runs the simulation until no process has queued jobs. Call it after all nodes have stopped.
  void drain_jobs();
  /// Returns true if a thread outside the simulation has posted work to a node. The work still runs, but at
  /// an unpredictable time, so the run is not reproducible.
  bool used_real_thread() const { return used_real_thread_; }

  time_point now() override { return scheduler_.read_clock(); }
  duration wall_time(clock_precision mode) override;
  void close(int fd) override { is_simulated(fd) ? network::close(fd) : real_os_.close(fd); }

  std::unique_ptr<net::loop_backend> create_loop(net::event_loop& loop) override;
  runtime::actor_system& actors() override { return system_; }
  void sleep(duration time) override;
  void before_blocking(const std::function<bool()>& is_done) override {
    run_until(is_done, testing::sim_scheduler::max_wait);
  }

  /// Runs `action` as soon as possible, outside any simulated process. Thread-safe.
  void post(std::function<void()> action);

 private:
  class virtual_time_loop;

  void run_until(const std::function<bool()>& is_done, duration limit);

  os_interface& real_os_;
  std::uint64_t seed_;
  runtime::actor_system system_{1};
  std::list<process> processes_;
  testing::sim_scheduler scheduler_;

  std::atomic<bool> used_real_thread_ = false;
  runtime::inbox<std::function<void()>> cross_thread_actions_;
};

}  // namespace troupe::testing
