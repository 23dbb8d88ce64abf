// Everything that the store holds about one virtual actor. It is written as a whole, in one row, which makes
// each commit atomic. `Actor` in idl/troupe/stored.capnp is the stored form. Times are in Unix microseconds.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include <capnp/schema.h>

#include "virtual_actors/call_log.hpp"
#include "virtual_actors/flat_struct.hpp"
#include "virtual_actors/message_outbox.hpp"
#include "virtual_actors/timer_set.hpp"

namespace troupe::virtual_actors {

/// A default-constructed record belongs to an actor that has no row.
struct actor_record {
  /// Parses a stored row. Fails with `data_loss` if the row is corrupt.
  static result<actor_record> parse(std::string_view bytes);
  /// Fails with `resource_exhausted` if the record is larger than 16 MiB, or if `parse` would reject it.
  result<std::string> serialize() const;

  /// Fails with `failed_precondition` if the state was saved as a different struct type.
  result<void> check_type(capnp::StructSchema expected) const;
  /// Returns an estimate of the record's size in memory.
  std::size_t memory_bytes() const;
  /// Returns true if the row is needed only to recognize retries.
  bool is_empty() const {
    return !state && reminders.by_name.empty() && outbox.messages.empty() && expires_at == 0;
  }
  /// Removes everything but the call log and the messages that can still be delivered.
  void delete_actor();
  /// Returns the time at which the actor has work that no call triggers, or 0 if it has none. The work is to
  /// fire a reminder, deliver a message, expire, or delete an empty row. The default argument gives the value
  /// of `storage::row::due`.
  std::uint64_t next_due(
      message_outbox::attempts_in_flight treatment = message_outbox::attempts_in_flight::assume_lost) const;

  flat_struct state;
  std::uint64_t schema_id = 0;
  std::uint64_t term = 0;
  std::uint64_t saved_at = 0;    // 0 if the actor has no row
  std::uint64_t expires_at = 0;  // 0 if the actor does not expire
  timer_set reminders;
  call_log calls;
  message_outbox outbox;
};

}  // namespace troupe::virtual_actors
