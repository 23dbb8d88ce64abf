// Scans the store for the entries of this instance's actors that need attention: either those that are due
// soon, such as reminders, or the messages in the inboxes.
//
// An actor that is in memory sleeps until its next entry is due. The scan finds the other actors, and the
// entries whose wakeup was lost. It runs once a second while there is work, and otherwise every 5 s.
#pragma once

#include <cstdint>

#include "virtual_actors/instance/runtime_context.hpp"

namespace troupe::virtual_actors {

class due_scanner {
 public:
  /// Held messages are those that have failed, and those that wait behind them. They are only counted.
  enum class target : std::uint8_t { due_entries, inboxes, held_messages };

  static constexpr duration interval = 1s, idle_interval = 5s;

  /// Wakes the actors of `instance`. The references must outlive this object.
  due_scanner(const runtime_context& runtime, actor_instance& instance, target scanned)
      : runtime_(runtime), instance_(instance), target_(scanned) {}
  due_scanner(const due_scanner&) = delete;

  /// Starts a scan if it is time for one and the previous scan has finished.
  void tick(time_point now);
  /// Ends the idle period, because shards have moved or an actor has left memory.
  void expect_work(time_point now) { busy_until_ = now + 3 * interval; }
  /// The number of entries that the last complete scan found, and the age of the oldest message among them.
  std::uint64_t found() const { return found_; }
  std::uint64_t oldest_micros() const { return oldest_micros_; }

 private:
  task<> scan(bool is_idle);

  const runtime_context& runtime_;
  actor_instance& instance_;
  target target_;
  std::uint64_t found_ = 0, oldest_micros_ = 0;
  time_point last_scan_{}, busy_until_{};
  duration pause_ = interval;
  bool was_idle_ = false;  // the last scan has looked ahead far enough for `idle_interval`
  task<> scanning_;
};

}  // namespace troupe::virtual_actors
