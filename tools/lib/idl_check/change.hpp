// One difference between two releases of an interface: what it breaks, and for whom.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::idl_check {

/// The worst first.
enum class breaks : std::uint8_t {
  wire,       // calls fail, or what they carry is misread
  behaviour,  // they arrive, but are repeated, timed or routed otherwise than their replica expects
  source,     // programs that are built go on; code and JSON that name it have to change
  nothing,
};

/// Who meets a change while both releases run, as bits.
enum party : std::uint8_t {
  nobody = 0,
  old_callers = 1,  // of new replicas
  new_callers = 2,  // of old replicas
  all_callers = old_callers | new_callers,
  stored_data = 4,  // of a struct that no method names, as the state of a virtual actor
};

struct change {
  idl_check::breaks breaks = idl_check::breaks::nothing;
  party whom = nobody;
  std::string where;  // "shop.Cart.add(user)", "Item.count"
  std::string what;   // "was UInt32, is Text; add a field instead"

  friend bool operator==(const change&, const change&) = default;
};

inline std::string was_and_is(const std::string& before, const std::string& after) {
  return "was " + (before.empty() ? "none" : before) + ", is " + (after.empty() ? "none" : after);
}

inline std::string renumbered(unsigned before, unsigned after) {
  return was_and_is("@" + std::to_string(before), "@" + std::to_string(after)) + "; keep its number";
}

}  // namespace troupe::idl_check
