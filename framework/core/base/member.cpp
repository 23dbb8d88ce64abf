#include <troupe/member.hpp>

namespace troupe {

std::string_view to_string(member_state value) {
  switch (value) {
    case member_state::alive:
      return "alive";
    case member_state::suspect:
      return "suspect";
    case member_state::dead:
      return "dead";
    case member_state::left:
      return "left";
  }
  return "unknown";
}

std::string_view to_string(member_mode value) {
  switch (value) {
    case member_mode::joining:
      return "joining";
    case member_mode::ready:
      return "ready";
    case member_mode::draining:
      return "draining";
  }
  return "unknown";
}

}  // namespace troupe
