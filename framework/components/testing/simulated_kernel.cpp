#include "testing/simulated_kernel.hpp"

#include <algorithm>
#include <utility>

#include "net/event_loop.hpp"

namespace troupe::testing {

/// An event loop of a simulated process. It passes its jobs to the simulation's scheduler, and never polls
/// real file descriptors.
class simulated_kernel::virtual_time_loop final : public net::loop_backend {
 public:
  virtual_time_loop(simulated_kernel& kernel, process& owner, net::event_loop& loop)
      : kernel_(kernel), process_(owner), loop_(loop) {}

  void post(std::function<void()> job) override {
    if (&os_interface::current() != &kernel_)
      return kernel_.post([this, is_stopped = is_stopped_, job = std::move(job)] {
        if (!*is_stopped) post(job);
      });
    if (!*is_stopped_) kernel_.scheduler_.post(process_, {&loop_, std::move(job)});
  }
  void update(net::watched_fd& handler, net::interest) override { kernel_.watch(handler); }
  void stop() override {
    if (*is_stopped_) return;
    const auto is_own = [this](const process::job& queued) { return queued.loop == &loop_; };
    kernel_.before_blocking([&] { return std::ranges::none_of(process_.jobs, is_own); });
    *is_stopped_ = true;
  }

 private:
  simulated_kernel& kernel_;
  process& process_;
  net::event_loop& loop_;
  /// Shared with the jobs from other threads, which may arrive after this object is gone.
  const std::shared_ptr<bool> is_stopped_ = std::make_shared<bool>(false);
};

simulated_kernel::simulated_kernel(std::uint64_t seed)
    : network(scheduler_), real_os_(install(*this)), seed_(seed) {}

simulated_kernel::~simulated_kernel() { install(real_os_); }

void simulated_kernel::drain_jobs() {
  before_blocking([this] {
    return std::ranges::all_of(processes_, [](const process& simulated) { return simulated.jobs.empty(); });
  });
}

process& simulated_kernel::add_process(const std::string& name) {
  return processes_.emplace_back(process{name, random_source(hash_of(name, seed_))});
}

duration simulated_kernel::wall_time(clock_precision) {
  constexpr duration wall_clock_start = 1'893'456'000s;
  return wall_clock_start + (now() - testing::sim_scheduler::start_time) +
         (scheduler_.current != nullptr ? scheduler_.current->clock_skew : 0s);
}

std::unique_ptr<net::loop_backend> simulated_kernel::create_loop(net::event_loop& loop) {
  return std::make_unique<virtual_time_loop>(*this, *scheduler_.current, loop);
}

void simulated_kernel::post(std::function<void()> action) {
  if (&current() == this) return scheduler_.schedule_at(scheduler_.now(), std::move(action));
  cross_thread_actions_.post(std::move(action));
  used_real_thread_ = true;
}

void simulated_kernel::sleep(duration time) {
  const auto end = scheduler_.now() + time;
  scheduler_.schedule_at(end, [] {});
  run_until([&] { return scheduler_.now() >= end; }, time);
}

void simulated_kernel::run_until(const std::function<bool()>& is_done, duration limit) {
  scheduler_.run_until(
      [&] {
        if (used_real_thread_) {
          std::vector<std::function<void()>> actions;
          cross_thread_actions_.take(actions);
          for (auto& action : actions) post(std::move(action));
        }
        return is_done();
      },
      limit);
}

}  // namespace troupe::testing
