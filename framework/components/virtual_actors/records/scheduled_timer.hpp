// The schedule of one timer or reminder. Times are in microseconds, on a clock that the caller chooses.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>
#include <troupe/schedule.hpp>
#include <troupe/trace_context.hpp>

#include "virtual_actors/records/retry_state.hpp"

namespace troupe::virtual_actors {

struct scheduled_timer {
  static scheduled_timer starting(const schedule& timing, std::uint64_t now, std::string_view payload = {});
  /// Parses the entry of a reminder. Fails with `data_loss` if it is corrupt.
  static result<scheduled_timer> parse(std::string_view bytes);
  std::string serialize() const;

  /// Returns false if this occurrence is so late that `missed_policy::skip` drops it.
  /// REQUIRES: the timer is due.
  bool should_fire(std::uint64_t now) const;
  /// Moves the timer, which was fired or skipped at `now`, to its next occurrence. Returns false if it has
  /// none.
  bool advance(std::uint64_t now);

  std::uint64_t due = 0;
  std::uint64_t period = 0;  // 0 for a one-shot timer
  troupe::missed_policy missed = missed_policy::coalesce;
  // Only reminders use these fields.
  std::string payload;
  retry_state retry;
  rpc::trace_position origin{};  // where the reminder was set
  bool has_set_itself = false;
};

}  // namespace troupe::virtual_actors
