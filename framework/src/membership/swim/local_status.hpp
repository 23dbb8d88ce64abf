// Publishes this node's status: how far its worker threads lag behind, and the peers to which it sees packet
// loss. Each change increments the node's incarnation number and is gossiped to the whole cluster, so changes
// are rate limited.
#pragma once

#include <cstdint>
#include <vector>

#include <troupe/base/ids.hpp>
#include <troupe/base/time.hpp>

#include "base/deadline_set.hpp"

namespace troupe::membership {

struct swim_context;

class local_status {
 public:
  /// The minimum time between two changes of the published status.
  static constexpr duration min_publish_interval = 1s;

  /// Starts with the rate limit already expired, so that the first status change is published immediately.
  explicit local_status(time_point now) : last_published_(now - min_publish_interval) {}

  /// Sets the level that indicates how long work waits for this node's worker threads. `level` is clamped to
  /// between 0 (no lag) and `max_worker_lag`. The next `publish` announces it to the cluster.
  void set_worker_lag(int level);
  /// Gossips this node's status if it has changed: how far its worker threads lag, and the peers to which it
  /// sees packet loss. If the previous change was too recent, sets `next_deadline` to the time at which to
  /// call again. Does nothing if this node has left the cluster.
  void publish(const std::vector<node_id>& lossy_peers, const swim_context& context);
  bool is_due(time_point now) const { return alarms_.is_due(alarm::publish, now); }
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { publish, count };

  std::uint8_t worker_lag_ = 0;
  time_point last_published_;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
