// The replicas of a service by the methods that they have: all of one release, but for the time of an
// upgrade. Only then does a call pay for more than one comparison (decision 22).
#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include <troupe/balance/replica.hpp>
#include <troupe/base/method_set.hpp>

namespace troupe::routing {

/// A method is named by its key. A replica that has not told its methods counts as having all.
class releases {
 public:
  /// Of a new replica, or anew.
  void note(balance::replica_index replica, const method_set& has);
  void remove(balance::replica_index replica);

  /// Those that have the method, ascending, where some do and some do not; else empty: any is as good as
  /// another. Valid until the next question.
  std::span<const balance::replica_index> only_with(std::uint64_t method) const {
    return all_.size() > 1 ? gather(method) : std::span<const balance::replica_index>();
  }
  /// Whether it lacks the method while another one has it.
  bool passes_over(balance::replica_index replica, std::uint64_t method) const;
  bool all_lack(std::uint64_t method) const;

 private:
  struct release {
    method_set has;
    std::vector<balance::replica_index> replicas;  // ascending; never empty
  };

  std::span<const balance::replica_index> gather(std::uint64_t method) const;

  std::vector<release> all_;
  mutable std::vector<balance::replica_index> gathered_;
};

}  // namespace troupe::routing
