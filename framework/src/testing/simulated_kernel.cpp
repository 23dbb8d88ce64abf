#include "testing/simulated_kernel.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <caf/scheduler/test_coordinator.hpp>

#include "net/loop_backend.hpp"
#include "runtime/actor_runtime.hpp"

namespace troupe::testing {

/// The event loop of one simulated process. It passes its jobs to the simulation's scheduler, and never polls
/// real file descriptors.
class simulated_kernel::virtual_time_loop final : public net::loop_backend {
 public:
  virtual_time_loop(simulated_kernel& kernel, process& owner)
      : loop_backend(&kernel.system_), kernel_(kernel), process_(&owner) {
    thread_id({});  // The test shares this thread and may block, so it must not count as the loop's thread.
  }

  /// Hands this loop to `successor` if that is a new instance of the same node. Loops are reused because each
  /// one holds three real file descriptors.
  bool try_reuse_for(process& successor) {
    if (successor.name != process_->name) return false;
    process_ = &successor;
    return true;
  }

  void exec_later(caf::resumable* job) override {
    if (&os_interface::current() != &kernel_) return kernel_.post([this, job] { exec_later(job); });
    kernel_.scheduler_.post(*process_, [this, job] {
      if (job->resume(this, 1) == caf::resumable::resume_later)
        exec_later(job);
      else
        intrusive_ptr_release(job);
    });
  }

 private:
  simulated_kernel& kernel_;
  process* process_;
};

simulated_kernel::simulated_kernel(std::uint64_t seed)
    : real_os_(install(*this)), seed_(seed), system_(config_.set("scheduler.policy", caf::atom("testing"))) {
  system_.await_actors_before_shutdown(false);
}

simulated_kernel::~simulated_kernel() {
  runtime::actor_runtime::detach_current_thread();
  install(real_os_);
}

void simulated_kernel::drain_turns() {
  before_blocking([this] {
    return std::all_of(processes_.begin(), processes_.end(),
                       [](const process& simulated) { return simulated.turns.empty(); });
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

// --- Sockets -------------------------------------------------------------------------------------------

result<net::listening_sockets> simulated_kernel::listen(const endpoint& address) {
  if (scheduler_.current == nullptr)
    return error{
        code::failed_precondition,
        "cannot create a node directly in a simulation; use simulation::add() or simulation::host()"};
  return network_.listen(address);
}

net::owned_fd simulated_kernel::accept(int listening, net::socket_address& peer) {
  const auto next = network_.receive(listening);
  if (next) peer = net::to_socket_address(next->from);
  errno = EAGAIN;
  return net::owned_fd(next ? next->accepted : -1);
}

int simulated_kernel::send(int udp, std::span<mmsghdr> packets) {
  for (const auto& [packet, size] : packets)
    network_.send(udp, net::to_endpoint(*static_cast<const sockaddr_storage*>(packet.msg_name)),
                  {packet.msg_iov, packet.msg_iovlen});
  return static_cast<int>(packets.size());
}

int simulated_kernel::receive(int udp, std::span<mmsghdr> packets) {
  int count = 0;
  for (auto& [packet, size] : packets) {
    const auto next = network_.receive(udp);
    if (!next) break;
    size = static_cast<unsigned>(
        next->bytes.copy(static_cast<char*>(packet.msg_iov->iov_base), packet.msg_iov->iov_len));
    packet.msg_flags = size < next->bytes.size() ? MSG_TRUNC : 0;
    const auto from = net::to_socket_address(next->from);
    std::memcpy(packet.msg_name, from.get(), from.size);
    ++count;
  }
  return count;
}

// --- Event loops and waiting ---------------------------------------------------------------------------

net::loop_backend* simulated_kernel::simulated_loop() {
  for (auto& loop : loops_)
    if (loop.try_reuse_for(*scheduler_.current)) return &loop;
  return &loops_.emplace_back(*this, *scheduler_.current);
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
  auto& pool = static_cast<caf::scheduler::test_coordinator&>(system_.scheduler());
  scheduler_.run_until(
      [&] {
        if (pool.has_job()) pool.run();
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
