// Scans the store about once a second for the entries of this instance's actors that need attention: either
// those that are due soon, such as reminders, or the messages in the inboxes.
//
// An actor that is in memory keeps track of its own entries. The scan finds the other actors, and the entries
// whose wakeup was lost.
#pragma once

#include <cstdint>
#include <functional>

#include "virtual_actors/runtime_context.hpp"
#include "virtual_actors/shard_ownership.hpp"

namespace troupe::virtual_actors {

class due_scanner {
 public:
  /// Held messages wait behind one that has failed. They are only counted, and less often.
  enum class target : std::uint8_t { due_entries, inboxes, held_messages };

  static constexpr duration interval = 1s, lookahead = 2 * interval;

  /// `on_found` is called for each actor that the scan finds. A scan pauses between pages while
  /// `has_capacity` returns false. `runtime` and `ownership` must outlive this object.
  due_scanner(const runtime_context& runtime, shard_ownership& ownership, target scanned,
              std::function<void(const wakeup&)> on_found, std::function<bool()> has_capacity);
  due_scanner(const due_scanner&) = delete;

  /// Starts a scan if it is time for one and the previous scan has finished.
  void tick(time_point now);
  /// The number of entries that the last complete scan found, and the age of the oldest message among them.
  std::uint64_t found() const { return found_; }
  std::uint64_t oldest_micros() const { return oldest_micros_; }

 private:
  task<> scan();

  const runtime_context& runtime_;
  shard_ownership& ownership_;
  target target_;
  std::function<void(const wakeup&)> on_found_;
  std::function<bool()> has_capacity_;
  std::uint64_t found_ = 0, oldest_micros_ = 0;
  time_point last_scan_{};
  task<> scanning_;
};

}  // namespace troupe::virtual_actors
