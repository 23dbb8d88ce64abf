#include "testing/simulated_kernel.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

#include <caf/scheduler/test_coordinator.hpp>

#include "net/loop_backend.hpp"
#include "runtime/actor_runtime.hpp"

namespace troupe::testing {

/// Makes each job a turn of its process. It never polls.
class simulated_kernel::lent_loop final : public net::loop_backend {
 public:
  lent_loop(simulated_kernel& in, process& of) : loop_backend(&in.system_), in_(in), of_(&of) {
    thread_id({});  // the test shares its thread, and may wait
  }

  /// It has three real descriptors: so the next life of its node takes it over.
  bool passes_to(process& next) {
    if (next.name != of_->name) return false;
    of_ = &next;
    return true;
  }

  void exec_later(caf::resumable* job) override {
    if (&os_interface::here() != &in_) return in_.soon([this, job] { exec_later(job); });
    in_.world_.post(*of_, [this, job] {
      if (job->resume(this, 1) == caf::resumable::resume_later)
        exec_later(job);
      else
        intrusive_ptr_release(job);
    });
  }

 private:
  simulated_kernel& in_;
  process* of_;
};

simulated_kernel::simulated_kernel(std::uint64_t seed)
    : real_(use(*this)), seed_(seed), system_(config_.set("scheduler.policy", caf::atom("testing"))) {
  system_.await_actors_before_shutdown(false);
}

simulated_kernel::~simulated_kernel() {
  runtime::actor_runtime::let_go();
  use(real_);
}

void simulated_kernel::finish_turns() {
  before_blocking([this] {
    return std::all_of(processes_.begin(), processes_.end(),
                       [](const process& each) { return each.turns.empty(); });
  });
}

process& simulated_kernel::add_process(const std::string& name) {
  return processes_.emplace_back(process{name, random_source(hash_of(name, seed_))});
}

duration simulated_kernel::wall(reading) {
  constexpr duration year_2030 = 1'893'456'000s;
  return year_2030 + (now() - testing::sim_scheduler::beginning) +
         (world_.current != nullptr ? world_.current->skew : 0s);
}

// --- Sockets -------------------------------------------------------------------------------------------

result<net::listening_sockets> simulated_kernel::listen(const endpoint& where) {
  if (world_.current == nullptr)
    return error{code::failed_precondition, "in a simulation, nodes are made by its add and host"};
  return network_.listen(where);
}

net::owned_fd simulated_kernel::accept(int listening, net::socket_address& peer) {
  const auto next = network_.take(listening);
  if (next) peer = net::to_kernel(next->from);
  errno = EAGAIN;
  return net::owned_fd(next ? next->accepted : -1);
}

int simulated_kernel::send(int udp, std::span<mmsghdr> packets) {
  for (const auto& [packet, size] : packets)
    network_.send(udp, net::from_kernel(*static_cast<const sockaddr_storage*>(packet.msg_name)),
                  {packet.msg_iov, packet.msg_iovlen});
  return static_cast<int>(packets.size());
}

int simulated_kernel::receive(int udp, std::span<mmsghdr> packets) {
  int count = 0;
  for (auto& [packet, size] : packets) {
    const auto next = network_.take(udp);
    if (!next) break;
    size = static_cast<unsigned>(
        next->bytes.copy(static_cast<char*>(packet.msg_iov->iov_base), packet.msg_iov->iov_len));
    packet.msg_flags = size < next->bytes.size() ? MSG_TRUNC : 0;
    const auto from = net::to_kernel(next->from);
    std::memcpy(packet.msg_name, from.get(), from.size);
    ++count;
  }
  return count;
}

// --- No threads ----------------------------------------------------------------------------------------

net::loop_backend* simulated_kernel::lend_loop() {
  for (auto& each : loops_)
    if (each.passes_to(*world_.current)) return &each;
  return &loops_.emplace_back(*this, *world_.current);
}

void simulated_kernel::soon(std::function<void()> what) {
  if (&here() == this) return world_.plan(world_.now(), std::move(what));
  from_threads_.post(std::move(what));
  has_met_thread_ = true;
}

void simulated_kernel::sleep(duration time) {
  const auto end = world_.now() + time;
  world_.plan(end, [] {});
  run_until([&] { return world_.now() >= end; }, time);
}

void simulated_kernel::run_until(const std::function<bool()>& is_over, duration limit) {
  auto& pool = static_cast<caf::scheduler::test_coordinator&>(system_.scheduler());
  world_.run_until(
      [&] {
        if (pool.has_job()) pool.run();
        if (has_met_thread_) {
          std::vector<std::function<void()>> brought;
          from_threads_.take(brought);
          for (auto& each : brought) soon(std::move(each));
        }
        return is_over();
      },
      limit);
}

}  // namespace troupe::testing
