// The sockets and alarms of a simulation, by descriptors that no process of Linux has.
//
// It is a good network: all arrives, a stream's bytes in their order, mostly within 0.3 ms and now and then
// after some ms. Faults are the nodes' own, as in real time: see net/network_fault_injector.hpp.
#pragma once

#include <cstddef>
#include <deque>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "net/os_interface.hpp"
#include "testing/sim_scheduler.hpp"

namespace troupe::testing {

/// Members as those of net::os_interface. What is opened belongs to the world's current process.
class network {
 public:
  explicit network(sim_scheduler& in) : world_(in) {}

  static bool has(int fd) { return fd >= first_fd; }
  void watch(net::watched_fd& which, net::readiness what, bool wanted);
  void close(int fd);

  int make_alarm() { return open(*world_.current).fd; }
  void set_alarm(int alarm, time_point when);
  bool take_ring(int alarm);

  result<net::listening_sockets> listen(endpoint where);
  int connect(const endpoint& to);
  std::unique_ptr<net::transport_socket> bytes_of(int fd);
  void send(int udp, const endpoint& to, std::span<const iovec> packet);

  /// A packet, some of a stream, or a connection to accept.
  struct arrival {
    std::string bytes;
    endpoint from;
    int accepted = -1;
  };
  std::optional<arrival> take(int fd);

 private:
  static constexpr int first_fd = 1 << 30;

  struct descriptor {
    int fd;
    process* of;
    net::watched_fd* watcher = nullptr;
    bool wants_to_read = false, wants_to_write = false;
    bool has_turn = false;
    std::list<arrival> arrived;
    endpoint address;             // that it listens on
    time_point rings_at = never;  // of an alarm

    // Of a stream:
    enum class phase : std::uint8_t { connecting, refused, open, ended } now = phase::open;
    int peer = -1;
    std::size_t unread = 0;  // bytes that it has written
    time_point last_arrives{};
  };
  struct port {
    int tcp = -1, udp = -1;
  };
  class stream;

  descriptor& open(process& of);
  descriptor* find(int fd);
  static bool is_to_tell(const descriptor& it, net::readiness what);
  void poll(descriptor& it);
  /// `what` is done to `to` when it gets there, if that is still open.
  void travel(descriptor& from, int to, std::function<void(descriptor&)> what);
  std::size_t carry(descriptor& from, int to, std::span<const iovec> pieces, std::size_t bytes_max);

  sim_scheduler& world_;
  int next_fd_ = first_fd;
  std::map<int, descriptor> open_;
  std::map<endpoint, port> ports_;
};

}  // namespace troupe::testing
