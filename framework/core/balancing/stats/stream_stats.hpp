// The load and the speed of each replica for one streaming method: its open streams, and its time per item.
//
// To the router, a stalled stream looks like an idle subscription. These statistics therefore compare
// only the streams of one method, and affect only where that method's next stream goes.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <vector>

#include "balancing/replica.hpp"
#include "balancing/stats/replica_stats.hpp"

namespace troupe::balancing {

/// Times are in seconds on the clock of `service_stats::seconds_at`.
class stream_stats {
 public:
  /// Returns true if the method has never opened a stream.
  bool empty() const { return replicas_.empty(); }
  void reset(replica_index replica) {
    if (replica < replicas_.size()) replicas_[replica] = {};
  }

  struct ended_stream {
    double opened_at = 0, seconds = 0;  // The duration includes the waits for the first item and for the end.
    std::optional<std::uint32_t> items;  // empty if the stream was moved or lost, or is a long poll
    bool is_counted = false;             // `on_open` was called for it
    bool has_failed = false;
    bool was_completed = false;  // by the replica, and not by the reader
  };
  void on_open(replica_index replica, double now) { ++advance(replica, now).open; }
  void on_end(replica_index replica, const ended_stream& stream, double now);
  /// Detects stalled replicas and recomputes the medians, in O(replicas). Overwrites `scratch`.
  void refresh(std::span<const replica_stats> replicas, double now, std::vector<double>& scratch);

  /// Returns by how much this router's open streams at the replica exceed the median of the replicas at its
  /// distance. Fewer streams are no advantage, or a new or broken replica would get all of them.
  double excess_load(replica_index replica, const replica_stats& stats) const {
    return std::max(0., load(replica, stats) - median_load_[static_cast<std::size_t>(stats.distance)]);
  }
  /// Returns the replica's time per item as a multiple of the method's. The result is 1 unless the replica is
  /// slower by more than the measured error, and returns to 1 as the measurement gets stale.
  double slowdown(replica_index replica, double now) const;

 private:
  struct average {
    double value = 0, samples = 0;
    void add(double sample, double window);
  };
  struct entry {
    std::uint32_t open = 0;  // excludes the streams that were open at `stalled_at`
    average item_time{};     // of the logarithm, because streams can differ a thousandfold
    double measured_at = 0, lifetime = 1;
    /// Since the replica last completed a stream: the time with open streams, and the sum over those streams.
    double busy_time = 0, stream_time = 0;
    double advanced_at = 0, stalled_at = -1e9;
  };

  entry& advance(replica_index replica, double now);
  void record_item_time(entry& measured, const ended_stream& stream, double now);
  double load(replica_index replica, const replica_stats& stats) const {
    return replica < replicas_.size() ? 1. * replicas_[replica].open / stats.weight : 0;
  }

  std::vector<entry> replicas_;
  std::array<double, distance_count> median_load_{};
  average item_time_;         // of all replicas
  average variance_{.25, 1};  // of one replica's streams; the initial value is typical
  average completion_time_;   // `entry::stream_time` for each completed stream
  bool has_items_ = false;    // false for uploads
};

}  // namespace troupe::balancing
