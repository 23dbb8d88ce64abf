// A world and its network, as nodes see them: the kernel of the thread that has made it, for as long as it
// lives. Their actors are CAF's, of one system without threads.
#pragma once

#include <atomic>
#include <cstdint>
#include <list>
#include <memory>
#include <string>

#include <caf/actor_system.hpp>
#include <caf/actor_system_config.hpp>

#include <troupe/detail/runtime/inbox.hpp>

#include "net/os_interface.hpp"
#include "testing/network.hpp"
#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

class simulated_kernel final : public net::os_interface {
 public:
  explicit simulated_kernel(std::uint64_t seed);
  ~simulated_kernel();

  testing::sim_scheduler& world() { return world_; }
  /// It lives as long as this.
  process& add_process(const std::string& name);
  /// When all nodes have ended: runs what they have left behind.
  void finish_turns();
  /// Whether another thread has given a node something to do. That is done, but when is no matter of the
  /// seed.
  bool has_met_thread() const { return has_met_thread_; }

  time_point now() override { return world_.read_clock(); }
  duration wall(reading how) override;
  net::owned_fd make_alarm() override { return net::owned_fd(network_.make_alarm()); }
  void set_alarm(int alarm, time_point when) override { network_.set_alarm(alarm, when); }
  bool take_ring(int alarm) override { return network_.take_ring(alarm); }

  result<net::listening_sockets> listen(const endpoint& where) override;
  result<net::owned_fd> connect(const endpoint& to) override { return net::owned_fd(network_.connect(to)); }
  net::owned_fd accept(int listening, net::socket_address& peer) override;
  int send(int udp, std::span<mmsghdr> packets) override;
  int receive(int udp, std::span<mmsghdr> packets) override;
  std::unique_ptr<net::transport_socket> bytes_of(int fd, net::side) override {
    return network_.bytes_of(fd);
  }
  void watch(net::watched_fd& which, net::readiness what, bool wanted) override {
    network_.watch(which, what, wanted);
  }
  void close(int fd) override { network::has(fd) ? network_.close(fd) : real_.close(fd); }

  net::loop_backend* lend_loop() override;
  void sleep(duration time) override;
  void before_blocking(const std::function<bool()>& is_over) override {
    run_until(is_over, testing::sim_scheduler::wait_max);
  }

  /// As soon as may be, between turns. From any thread.
  void soon(std::function<void()> what);

 private:
  class lent_loop;

  void run_until(const std::function<bool()>& is_over, duration limit);

  os_interface& real_;
  std::uint64_t seed_;
  caf::actor_system_config config_;
  caf::actor_system system_;
  std::list<process> processes_;
  std::list<lent_loop> loops_;
  testing::sim_scheduler world_;
  network network_{world_};

  std::atomic<bool> has_met_thread_ = false;
  runtime::inbox<std::function<void()>> from_threads_;
};

}  // namespace troupe::testing
