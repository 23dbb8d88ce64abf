// The reminder service scans the store once a second for virtual actors that have a reminder (a persistent
// timer) due soon.
//
// An actor that is in memory fires its own reminders (activation.hpp). The scan exists to find the other
// actors.
#pragma once

#include <functional>

#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/shard_ownership.hpp"

namespace troupe::virtual_actors {

class reminder_service {
 public:
  /// Creates a service that scans the store for reminders (persistent timers) that are due soon. `on_due` is
  /// called with the stored row of each such actor whose shard this instance serves. A scan pauses between
  /// pages of rows while `has_capacity` returns false. `runtime` and `ownership` must outlive this object.
  reminder_service(const runtime_context& runtime, shard_ownership& ownership,
                   std::function<void(const storage::row&)> on_due, std::function<bool()> has_capacity);
  reminder_service(const reminder_service&) = delete;

  /// Starts a scan of the store for actors whose reminders are due soon, if it is time for one and the
  /// previous scan has finished.
  void tick(time_point now);

 private:
  task<> scan();

  const runtime_context& runtime_;
  shard_ownership& ownership_;
  std::function<void(const storage::row&)> on_due_;
  std::function<bool()> has_capacity_;
  time_point next_scan_{};
  task<> scanning_;
};

}  // namespace troupe::virtual_actors
