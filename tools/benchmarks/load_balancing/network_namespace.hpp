// A loopback that belongs to this process and those that it starts, on which ports fall silent at will.
//
// Packets are dropped by a program of six instructions (classic BPF in tc's clsact hook): that works on
// kernels without netem, and needs neither iptables nor nft. The kernel takes it all down with the last
// process.
#pragma once

#include <cstdint>

#include <troupe/base/result.hpp>

namespace troupe::load_balancing {

class network_namespace {
 public:
  /// Moves this process there. REQUIRES: it has one thread yet. Errors: failed_precondition without root,
  /// `ip`, `tc`, or where the kernel lacks something; then everything is as it was.
  static result<network_namespace> enter();

  /// Whatever comes from or goes to the port is lost from now on; connections stay open, and hear nothing.
  result<void> cut(std::uint16_t port) const;
  result<void> restore(std::uint16_t port) const;

 private:
  network_namespace() = default;
};

}  // namespace troupe::load_balancing
