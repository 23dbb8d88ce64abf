#include <troupe/member.hpp>

#include "base/strings.hpp"

namespace troupe {

std::string_view to_string(member_state value) {
  return strings::enum_name(value, {"alive", "suspect", "dead", "left"});
}

std::string_view to_string(member_mode value) {
  return strings::enum_name(value, {"joining", "ready", "draining"});
}

}  // namespace troupe
