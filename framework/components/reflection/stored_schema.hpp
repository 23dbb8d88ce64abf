// The schema of the data in an actor store, and the rule for changing it. A starting node and `troupe idl
// check` both use this rule, so they always agree. See framework/docs/guides/stored-data.md.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema.h>

#include <troupe/result.hpp>

#include "wire/schemas/schema_change.hpp"

namespace troupe::reflection {

/// The types of a virtual actor service, or one type of topic messages, in one release.
struct stored_schema {
  /// `key` is the type of the actors' keys.
  static stored_schema of_actors(capnp::Type key, std::optional<capnp::StructSchema> state);

  std::optional<capnp::StructSchema> root;  // empty if the actors declare no `State`
  std::string key_type{};
  std::shared_ptr<const void> owner{};  // of the memory of `root`, unless that is compiled in
};

/// Compares two releases of the data of `service`. The new one can use the data unless a change affects
/// `stored_data`. Throws `kj::Exception` if a schema is malformed.
std::vector<idl_check::change> stored_changes(const std::string& service, const stored_schema& before,
                                              const stored_schema& after);

/// The releases that have used one service's data. `SchemaHistory` in stored.capnp describes the fields.
struct schema_history {
  /// Fails with `data_loss` if `bytes` is corrupt. It may be untrusted.
  static result<schema_history> parse(std::string_view bytes);
  std::string serialize() const;

  /// Returns how `candidate` differs from the newest release. Returns nothing if it equals any of the
  /// releases, so that a rollback is possible down to `min_version`.
  std::vector<idl_check::change> changes_to(const std::string& service, const stored_schema& candidate) const;
  /// Adds `candidate` if it is new. Fails with `failed_precondition` if it cannot use the data.
  result<void> admit(const std::string& service, const stored_schema& candidate);

  /// Returns true if a new service with these ids looks like this one under another name: it has the same
  /// interface, or its file has lost this one.
  bool is_renamed_by(std::uint64_t interface, std::uint64_t file,
                     const std::vector<std::uint64_t>& file_interfaces) const;

  std::uint64_t interface_id = 0, file_id = 0;
  std::vector<stored_schema> releases{};  // oldest first
  std::uint32_t min_version = 0;
};

/// Describes the danger and the remedy if the virtual actor service `old_name` is renamed or removed.
std::string describe_orphaned_actors(const std::string& old_name);

}  // namespace troupe::reflection
