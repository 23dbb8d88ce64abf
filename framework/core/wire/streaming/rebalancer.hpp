// Schedules when open streams move to a newly added replica, or off a connection that has been replaced.
//
// A router sees only its own streams, and often has just one for a service, so it cannot divide them evenly.
// Instead, each stream moves to a new replica with probability 1 / (number of replicas), which gives that
// replica a fair share of the streams of all routers. Each move happens at a random time, so that the streams
// do not all arrive at once.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <unordered_map>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/random.hpp>
#include <troupe/time.hpp>

namespace troupe::streaming {

/// A stream has at most one scheduled move, and a new move replaces an earlier one.
class rebalancer {
 public:
  struct move {
    attempt_id stream;
    std::optional<identity> target;  // empty if any replica will do
    time_point due;
  };

  /// When a replica is added, streams move to it at random times within `window`. A window of zero disables
  /// these moves.
  rebalancer(duration window, std::uint64_t seed) : window_(window), random_(seed) {}

  /// With probability 1 / `replica_count`, schedules `stream` to move to the newly added `replica`.
  /// `replica_count` includes the new replica, so it is at least 1. Does nothing if the stream is about to
  /// leave a replaced connection, because that move must not be postponed or dropped.
  void on_replica_added(attempt_id stream, identity replica, std::uint32_t replica_count, time_point now) {
    const auto earlier = moves_.find(stream.value);
    const bool is_leaving_replaced_connection = earlier != moves_.end() && !earlier->second.target;
    if (is_leaving_replaced_connection) return;
    if (window_ <= duration{0} || random_.below(replica_count) != 0) return;
    const auto delay = std::chrono::duration_cast<duration>(window_ * random_.uniform());
    moves_.insert_or_assign(stream.value, move{stream, replica, now + delay});
  }
  /// Schedules `stream` to move off its old connection, to any replica, at a random time within `window`.
  void on_connection_replaced(attempt_id stream, duration window, time_point now) {
    const auto delay = from_seconds(random_.uniform() * to_seconds(window));
    moves_.insert_or_assign(stream.value, move{stream, std::nullopt, now + delay});
  }

  bool has_moves() const { return !moves_.empty(); }
  /// Removes and returns the scheduled stream migrations that are due. A stream may have ended since its
  /// migration was scheduled.
  std::vector<move> take_due(time_point now) {
    std::vector<move> due;
    for (const auto& [attempt, scheduled] : moves_)
      if (scheduled.due <= now) due.push_back(scheduled);
    for (const auto& scheduled : due) moves_.erase(scheduled.stream.value);
    return due;
  }

 private:
  duration window_;
  random_source random_;
  std::unordered_map<std::uint64_t, move> moves_;  // keyed by attempt ID
};

}  // namespace troupe::streaming
