// The bytes of a store's rows, in both directions. idl/troupe/stored.capnp is the specification.
#pragma once

#include <string>
#include <string_view>

#include <capnp/message.h>

#include <troupe/stored.capnp.h>

#include "virtual_actors/sharding/directory.hpp"
#include "virtual_actors/timer_set.hpp"

namespace troupe::virtual_actors {

/// An actor's. It is checked and made compact once, and read without a reader's memory and limits after that.
class actor_record {
 public:
  /// Of an actor that was never saved.
  actor_record() = default;
  /// Errors: data_loss.
  static result<actor_record> read(std::string_view bytes);
  /// Errors: resource_exhausted for what `read` would not take.
  static result<actor_record> of(capnp::MessageBuilder& built);

  stored::Actor::Reader get() const;
  std::string_view bytes() const { return {words_.asChars().begin(), words_.asChars().size()}; }
  timer_set reminders() const;
  /// Errors: failed_precondition where its state is another struct.
  result<void> check_type(capnp::StructSchema wanted) const;

 private:
  explicit actor_record(stored::Actor::Reader copied);

  kj::Array<capnp::word> words_;
};

void write(stored::Actor::Builder to, const timer_set& reminders);
/// As storage::row::due.
std::uint64_t first_due(stored::Actor::Reader of);

/// Behind a service's name, of the row that is its directory.
inline constexpr std::string_view directory_suffix = "/directory";
std::string bytes_of(const sharding::directory& what);
/// Errors: data_loss.
result<sharding::directory> read_directory(std::string_view bytes,
                                           std::uint32_t shards = sharding::shard_count);

}  // namespace troupe::virtual_actors
