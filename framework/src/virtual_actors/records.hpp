// Serialization of the rows that virtual actors keep in a store: actor records and shard directories. The
// format is defined in idl/troupe/stored.capnp.
#pragma once

#include <string>
#include <string_view>

#include <capnp/message.h>

#include <troupe/stored.capnp.h>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/timer_set.hpp"

namespace troupe::virtual_actors {

/// The saved state and reminders of one actor, as a Cap'n Proto message. The message is validated and copied
/// into a flat buffer once, so that later reads can skip bounds checks and traversal limits.
class actor_record {
 public:
  /// Creates the record of an actor that has never been saved.
  actor_record() = default;
  /// Parses a stored row. Fails with `data_loss` if the row is corrupt.
  static result<actor_record> parse(std::string_view bytes);
  /// Copies the message in `builder`. Fails with `resource_exhausted` if it exceeds the limits that `parse`
  /// enforces.
  static result<actor_record> from_builder(capnp::MessageBuilder& builder);

  stored::Actor::Reader get() const;
  std::string_view bytes() const { return {words_.asChars().begin(), words_.asChars().size()}; }
  timer_set reminders() const;
  /// Fails with `failed_precondition` if the state was saved as a different struct type.
  result<void> check_type(capnp::StructSchema expected) const;

 private:
  explicit actor_record(stored::Actor::Reader source);

  kj::Array<capnp::word> words_;
};

void write_reminders(stored::Actor::Builder builder, const timer_set& reminders);
/// Returns the value for `storage::row::due`: when the earliest reminder is due, or 0 if there is none.
std::uint64_t earliest_reminder(stored::Actor::Reader actor);

/// A service's shard directory is stored in a row whose `service` is the service's name plus this suffix.
inline constexpr std::string_view directory_suffix = "/directory";
std::string serialize_directory(const sharding::directory& shard_directory);
/// Parses a stored shard directory, which records the owner of each shard. Fails with `data_loss` if `bytes`
/// is corrupt or does not have exactly `shards` shards.
result<sharding::directory> parse_directory(std::string_view bytes,
                                            std::uint32_t shards = sharding::shard_count);

}  // namespace troupe::virtual_actors
