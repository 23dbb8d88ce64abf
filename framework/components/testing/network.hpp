// The simulated network: in-memory sockets and timers, with descriptor numbers too high to collide with real
// ones.
//
// The network itself is reliable. It loses nothing and keeps each stream's bytes in order. Latency is usually
// below 0.3 ms, and occasionally a few milliseconds. Network faults are injected inside the nodes, as they
// are outside a simulation.
#pragma once

#include <cstddef>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "runtime/actor_runtime.hpp"
#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

/// Implements the socket and timer functions of `net::os_interface` in memory. A new descriptor belongs to
/// the simulated process that is currently running.
class network : public runtime::simulated_os {
 public:
  explicit network(sim_scheduler& scheduler) : scheduler_(scheduler) {}

  static bool is_simulated(int fd) { return fd >= first_fd; }
  /// Applies `watcher.watched_events()`.
  void watch(net::watched_fd& watcher);

  net::owned_fd create_timer() override { return net::owned_fd(open(*scheduler_.current).fd); }
  void arm_timer(int timer_fd, time_point deadline) override;
  bool consume_expiration(int timer_fd) override { return take_arrival(timer_fd).has_value(); }

  result<net::listening_sockets> listen(const endpoint& requested) override;
  result<net::owned_fd> connect(const endpoint& to) override;
  net::owned_fd accept(int listening, net::socket_address& peer) override;
  int send(int udp, std::span<mmsghdr> packets) override;
  int receive(int udp, std::span<mmsghdr> packets) override;
  std::unique_ptr<net::transport_socket> make_transport(int fd, net::side) override;
  void close(int fd) override;

 private:
  static constexpr int first_fd = 1 << 30;

  /// An entry in a receive queue: a datagram, a chunk of a stream, a connection to accept, or a timer expiry.
  struct arrival {
    std::string bytes;
    endpoint from;
    int accepted = -1;
  };
  struct descriptor {
    int fd;
    process* owner;
    net::watched_fd* watcher = nullptr;
    bool wants_read = false, wants_write = false;
    bool is_poll_scheduled = false;
    std::list<arrival> received;
    endpoint address;               // the bound address of a UDP socket
    time_point expires_at = never;  // used by timers only

    // Used by stream sockets only.
    enum class phase : std::uint8_t { connecting, refused, open, closed } state = phase::open;
    int peer = -1;
    std::size_t unread_bytes = 0;  // bytes written that the peer has not read yet
    time_point last_arrival{};
  };
  struct bound_sockets {
    int tcp = -1, udp = -1;
  };
  class stream;

  descriptor& open(process& owner);
  descriptor* find(int fd);
  std::optional<arrival> take_arrival(int fd);
  static bool should_notify(const descriptor& entry, net::readiness event);
  void poll(descriptor& entry);
  /// Calls `on_arrival` on descriptor `to` after a random latency, unless it has been closed by then.
  void deliver(descriptor& from, int to, std::function<void(descriptor&)> on_arrival);
  std::size_t transmit(descriptor& from, int to, std::span<const iovec> buffers, std::size_t max_bytes);

  sim_scheduler& scheduler_;
  int next_fd_ = first_fd;
  std::map<int, descriptor> descriptors_;
  std::map<endpoint, bound_sockets> ports_;
};

}  // namespace troupe::testing
