// Outlier detection for application errors: finds a replica that returns nothing else.
//
// Application errors such as NOT_FOUND can be normal, so no fixed number of them proves a fault. A replica is
// an outlier if its current streak of errors is too long to be chance:
//
//   (share of errors in the responses of all replicas since the streak began) ^ (length of the streak) < 1e-6
//
// So a single replica is never an outlier, and neither are replicas that begin to return errors together. One
// success ends the streak. Responses for the same affinity key count once, in the streak and in the share,
// because a popular key would otherwise decide both.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/balancing/replica.hpp>

namespace troupe::balancing {

/// Not thread-safe. Times are in seconds, on any one axis that starts at 0 or later.
class error_streaks {
 public:
  struct response {
    bool is_error = false;
    std::optional<std::uint64_t> key;  // the affinity key
    double sent = 0, received = 0;
  };

  /// Forgets the replica's streak. Grows as needed; nothing else allocates.
  void reset(replica_index replica);
  void record(replica_index replica, const response& latest);

  /// As of the replica's last response.
  bool is_outlier(replica_index replica) const { return streaks_[replica].is_outlier; }
  /// When the first response of the streak was received. REQUIRES: `is_outlier`.
  double streak_start(replica_index replica) const { return streaks_[replica].start; }

 private:
  /// Keys are hashed to this many slots. Calls without a key take the slots in turn.
  static constexpr std::size_t slots = 256;

  struct streak {
    std::bitset<slots> keys;
    std::uint64_t length = 0;
    std::uint64_t first_sequence = 0;
    double start = 0;
    double last_success = 0;
    bool is_outlier = false;
  };
  struct slot {
    std::uint64_t sequence = 0;  // 0: unused
    bool is_error = false;
  };

  double error_share_since(std::uint64_t sequence) const;

  std::vector<streak> streaks_;                          // by replica
  std::vector<slot> recent_ = std::vector<slot>(slots);  // the last response in each slot, from any replica
  std::uint64_t sequence_ = 0;                           // of the last response
};

}  // namespace troupe::balancing
