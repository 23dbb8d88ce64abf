// Tracks each replica's share of a service's picks over about the last 10 s, for `troupe explain`.
#pragma once

#include <vector>

#include "balancing/replica.hpp"
#include "balancing/stats/math.hpp"

namespace troupe::balancing {

/// Counts how often each replica was picked recently. Times are in seconds since any fixed origin.
class traffic_share {
 public:
  /// Clears the count of `replica`. Grows the table as needed.
  void reset(replica_index replica) {
    if (replica >= counts_.size()) counts_.resize(replica + 1);
    counts_[replica] = {};
  }
  void record_pick(replica_index replica, double now_seconds) {
    counts_[replica] = {recent_picks(replica, now_seconds) + 1, now_seconds};
  }
  /// Returns roughly how often `replica` was picked in the last 10 s. Older picks decay exponentially.
  double recent_picks(replica_index replica, double now_seconds) const {
    constexpr double decay_seconds = 10;
    return counts_[replica].picks * decay_after(now_seconds - counts_[replica].updated_at, decay_seconds);
  }

 private:
  struct count {
    double picks = 0;
    double updated_at = 0;
  };

  std::vector<count> counts_;
};

}  // namespace troupe::balancing
