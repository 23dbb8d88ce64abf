// What a node says of its own condition: how far its workers lag, and whom it loses packets to. Each change
// raises its incarnation, and so costs the whole cluster a telling: it says so only now and then.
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
  static constexpr duration restate_interval = 1s;

  /// What is to be said first may be said at once.
  explicit local_status(time_point now) : restated_(now - restate_interval) {}

  /// To be told with the next `restate`. Clamped to 0 to `max_worker_lag`.
  void set_worker_lag(int level);
  /// Says what is true now, unless it has just said something else: then `next_deadline` is when to come
  /// again. `lossy` as loss_prober sees it. A node that has left says nothing.
  void restate(const std::vector<node_id>& lossy, const swim_context& at);
  bool is_due(time_point now) const { return alarms_.due(alarm::restate, now); }
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { restate, count };

  std::uint8_t worker_lag_ = 0;
  time_point restated_;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
