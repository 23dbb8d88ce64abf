// Outlier detection for application errors: finds a replica that responds only with such errors.
//
// Application errors such as NOT_FOUND can be normal, so no fixed number of them proves that a replica is
// broken. A replica is an outlier if its current streak of errors is too long to be chance:
//
//   (share of errors in the responses of all replicas since the streak began) ^ (length of the streak) < 1e-6
//
// A service's sole replica is therefore never an outlier, and neither are replicas that begin to return
// errors together. One success ends the streak. Responses for the same affinity key count once, in the streak
// and in the share, because a popular key would otherwise dominate both.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "balancing/replica.hpp"

namespace troupe::balancing {

/// Finds replicas that return improbably many application errors in a row. Not thread-safe. Times are
/// non-negative seconds since any fixed origin.
class error_streaks {
 public:
  struct response {
    bool is_error = false;
    std::optional<std::uint64_t> key;  // the affinity key
    double sent = 0, received = 0;
  };

  /// Clears the replica's streak of consecutive errors, and adds an entry for the replica if it is new. This
  /// is the only function that allocates memory.
  void reset(replica_index replica);
  void record(replica_index replica, const response& latest);

  /// Returns true if, as of its last response, the replica has returned improbably many application errors in
  /// a row compared with the other replicas.
  bool is_outlier(replica_index replica) const { return streaks_[replica].is_outlier; }
  /// Returns the time, in seconds, at which the replica's current run of consecutive errors began. REQUIRES:
  /// `is_outlier(replica)`.
  double streak_start(replica_index replica) const { return streaks_[replica].start; }

 private:
  /// The size of the table of recent responses. Responses are hashed into it by affinity key, so that a
  /// popular key counts only once. Responses without a key use the entries in round-robin order.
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
    std::uint64_t sequence = 0;  // the response's sequence number; 0 if this entry is unused
    bool is_error = false;
  };

  double error_share_since(std::uint64_t sequence) const;

  std::vector<streak> streaks_;  // indexed by replica
  /// A table of the recent responses of all replicas. Each entry holds the last response that mapped to it.
  std::vector<slot> recent_ = std::vector<slot>(slots);
  std::uint64_t sequence_ = 0;  // sequence number of the last response
};

}  // namespace troupe::balancing
