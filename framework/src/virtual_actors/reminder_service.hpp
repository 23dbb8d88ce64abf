// The reminder service scans the store once a second for actors that have a reminder due soon.
//
// An active actor fires its own reminders (activation.hpp). The scan finds the actors that are not in memory.
#pragma once

#include <functional>

#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/shard_coordinator.hpp"

namespace troupe::virtual_actors {

class reminder_service {
 public:
  /// The references must outlive this object. `on_due` receives each row found in a shard that this replica
  /// serves. The scan pauses between pages while `has_capacity` returns false.
  reminder_service(const runtime_context& runtime, shard_coordinator& coordinator,
                   std::function<void(const storage::row&)> on_due, std::function<bool()> has_capacity);
  reminder_service(const reminder_service&) = delete;

  /// Starts a scan if one is due and the previous one has finished.
  void tick(time_point now);

 private:
  task<> scan();

  const runtime_context& runtime_;
  shard_coordinator& coordinator_;
  std::function<void(const storage::row&)> on_due_;
  std::function<bool()> has_capacity_;
  time_point next_scan_{};
  task<> scanning_;
};

}  // namespace troupe::virtual_actors
