// A short way to write a claim about a member's state.
#pragma once

#include <cstdint>

#include "membership/swim/precedence.hpp"

namespace troupe::membership {

inline claim make_claim(std::uint64_t epoch_number, std::uint64_t incarnation, state member_state) {
  return {epoch{epoch_number}, incarnation, member_state};
}

}  // namespace troupe::membership
