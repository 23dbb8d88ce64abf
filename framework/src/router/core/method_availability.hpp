// The replicas of a service by the methods that they have: all of one release, but for the time of an
// upgrade. Only then does a call pay for more than one comparison (decision 22).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/balancing/replica.hpp>
#include <troupe/detail/base/method_set.hpp>

namespace troupe::router {

/// A method is named by its key. A replica that has not told its methods counts as having all.
class method_availability {
 public:
  /// Of a new replica, or anew.
  void note(balancing::replica_index replica, const method_set& has);
  void remove(balancing::replica_index replica);

  /// Those that have the method, ascending, where some do and some do not; else empty: any is as good as
  /// another. Valid until the next question.
  std::span<const balancing::replica_index> only_with(std::uint64_t method) const {
    return all_.size() > 1 ? gather(method) : std::span<const balancing::replica_index>();
  }
  /// Whether it lacks the method while another one has it.
  bool passes_over(balancing::replica_index replica, std::uint64_t method) const;
  bool all_lack(std::uint64_t method) const;

 private:
  struct release {
    method_set has;
    std::vector<balancing::replica_index> replicas;  // ascending; never empty
  };

  std::span<const balancing::replica_index> gather(std::uint64_t method) const;

  std::vector<release> all_;
  mutable std::vector<balancing::replica_index> gathered_;
};

}  // namespace troupe::router
