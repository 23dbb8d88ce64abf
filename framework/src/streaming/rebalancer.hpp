// The stream rebalancer: schedules the moves of open streams to a new replica, or off a replaced connection.
//
// A router sees only its own streams, and often has just one for a service. So each stream moves to a new
// replica with probability 1 / replicas, which gives that replica its share across all routers. Each move
// happens at a random time, so that the streams do not all arrive at once.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/random.hpp>
#include <troupe/base/time.hpp>

namespace troupe::streaming {

/// A stream is identified by its attempt. It has at most one scheduled move: a later one replaces it.
class rebalancer {
 public:
  struct move {
    attempt_id stream;
    std::optional<identity> target;  // none: any replica
    time_point due;
  };

  /// Moves to a new replica are spread over `window`. A window of zero disables them.
  rebalancer(duration window, std::uint64_t seed) : window_(window), random_(seed) {}

  /// May schedule a move to `replica`. `replica_count` includes the new replica, so it is at least 1.
  void on_replica_added(attempt_id stream, identity replica, std::uint32_t replica_count, time_point now);
  /// Schedules a move to any replica within `window`.
  void on_connection_replaced(attempt_id stream, duration window, time_point now);

  bool has_moves() const { return !moves_.empty(); }
  /// Removes and returns the moves that are due. Their streams may have ended in the meantime.
  std::vector<move> take_due(time_point now);

 private:
  duration window_;
  random_source random_;
  std::unordered_map<std::uint64_t, move> moves_;  // by attempt
};

}  // namespace troupe::streaming
