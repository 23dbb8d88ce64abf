// A schema change between two releases, classified by the kind of compatibility that it breaks and by the
// callers that it affects.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::idl_check {

/// The kind of compatibility that a change breaks, from most to least severe.
enum class breaks : std::uint8_t {
  wire,       // Calls fail, or their data is misread.
  behaviour,  // Calls work, but old and new programs disagree on retries, timeouts, routing or presence.
  protobuf,   // Troupe programs keep working, but gRPC, gRPC-Web or Connect clients of the gateway break.
  source,     // Existing binaries keep working, but source code and JSON must be updated.
  nothing,
};

/// A bitmask of the parties that a change affects during a rolling upgrade, when both releases are running.
enum party : std::uint8_t {
  no_party = 0,
  old_callers = 1,  // Old callers that call new replicas.
  new_callers = 2,  // New callers that call old replicas.
  all_callers = old_callers | new_callers,
  stored_data = 4,  // Persisted data, such as virtual actor state.
};

struct change {
  idl_check::breaks breaks = idl_check::breaks::nothing;
  party affects = no_party;
  std::string location;     // For example "shop.Cart.add(user)" or "Item.count".
  std::string description;  // For example "changed from UInt32 to Text; add a new field instead".
  /// True if one release merely lacks a field or a value that the other has, as after a rollback.
  bool is_removal = false;

  friend bool operator==(const change&, const change&) = default;
};

inline std::string describe_change(const std::string& before, const std::string& after) {
  return "changed from " + (before.empty() ? "none" : before) + " to " + (after.empty() ? "none" : after);
}

inline std::string describe_renumbering(unsigned before, unsigned after) {
  return describe_change("@" + std::to_string(before), "@" + std::to_string(after)) +
         "; keep the original ordinal";
}

}  // namespace troupe::idl_check
