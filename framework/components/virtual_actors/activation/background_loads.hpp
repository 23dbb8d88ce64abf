// Limits the memory of the actors that are loaded for their reminders, messages and expiries. Unlike calls,
// such work has no callers whose number bounds it: after an outage, all of it is due at once.
//
// An actor reserves memory before it is loaded, and keeps the reservation until its work is committed. It is
// then idle, and the table can evict it.
#pragma once

#include <deque>
#include <memory>
#include <vector>

#include "virtual_actors/activation/activation_table.hpp"
#include "virtual_actors/records/stored_row.hpp"

namespace troupe::virtual_actors {

/// Not thread-safe.
class background_loads {
 public:
  /// Both arguments must outlive this object.
  background_loads(const runtime_context& runtime, activation_table& table)
      : runtime_(runtime), table_(table) {}

  /// Queues an actor that has work due, but has not been activated.
  void enqueue(const activation_ptr& actor, time_point now) { waiting_.push_back({actor, now}); }
  /// Reserves memory for the next actor in the queue and returns it, or returns null if there is no room.
  activation_ptr admit(time_point now);
  /// Replaces the estimates with actual sizes, and ends the reservations of the actors that have finished.
  void review(time_point now);
  /// Returns when the first actor in the queue was queued, or `never`.
  time_point waiting_since() const { return waiting_.empty() ? never : waiting_.front().since; }
  /// Returns true if `actor` has kept its reservation for so long that it must make room for the queue.
  bool must_yield(const activation& actor, time_point now) const;

 private:
  struct entry {
    std::weak_ptr<activation> actor;
    time_point since;
    std::size_t reserved_bytes = 0;
    bool is_measured = false;
  };

  /// Updates the reservation, and returns false if it has ended.
  bool renew(entry& reservation, time_point now);

  const runtime_context& runtime_;
  activation_table& table_;
  std::deque<entry> waiting_;
  std::vector<entry> working_;
  std::size_t reserved_bytes_ = 0;
  std::size_t expected_bytes_ = max_value_bytes;  // of the next actor; follows the recent ones
  time_point next_review_{};
};

}  // namespace troupe::virtual_actors
