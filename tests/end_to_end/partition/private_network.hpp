// A virtual network for partition and packet loss tests. Each host is a network namespace that is connected
// to a bridge by a veth pair.
//
// The namespaces are anonymous, and only this process holds file descriptors for them. The kernel therefore
// removes everything when the process exits, even after a crash.
//
// Packets are dropped by a four-instruction classic BPF program in the clsact hook of each bridge port. This
// works on kernels without netem, and needs neither iptables nor nft.
#pragma once

#include <cstddef>
#include <exception>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "net/socket.hpp"

namespace troupe::test {

class private_network {
 public:
  /// Returns why this machine cannot create a `private_network`, such as missing root privileges, `ip`
  /// command or kernel support. Returns nullopt if it can.
  static std::optional<std::string> unavailable_reason();

  /// Creates a network of 1 to 200 hosts. Throws `std::runtime_error` if a setup command fails.
  explicit private_network(std::size_t hosts);

  std::size_t size() const { return hosts_.size(); }
  static std::string address_of(std::size_t host) { return "10.77.0." + std::to_string(host + 1); }

  /// Runs `function` on a new thread in the namespace of `host` and waits for it. Threads and sockets that it
  /// creates stay in that namespace.
  template <class Function>
  void run_on(std::size_t host, Function function) const {
    std::exception_ptr thrown;
    std::thread([&] {
      try {
        enter(hosts_[host].get());
        function();
      } catch (...) {
        thrown = std::current_exception();
      }
    }).join();
    if (thrown) std::rethrow_exception(thrown);
  }

  /// Partitions the network by moving the hosts with an index of at least `first` to a second, unconnected
  /// bridge.
  void split_from(std::size_t first) const;
  void heal() const { split_from(hosts_.size()); }

  enum class direction { to_host, from_host };
  /// Drops the fraction `share` (0 to 1) of the packets to or from `host`, replacing the previous setting.
  void set_packet_loss(std::size_t host, direction affected, double share) const;

 private:
  static void enter(int network);
  void run(int network, const std::string& command) const;
  void build(std::size_t hosts);

  net::owned_fd bridges_;
  std::vector<net::owned_fd> hosts_;
};

}  // namespace troupe::test
