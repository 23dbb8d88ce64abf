#include "membership/swim/member.hpp"

namespace troupe::membership {

std::string_view to_string(event_kind value) {
  switch (value) {
    case event_kind::joined:
      return "joined";
    case event_kind::changed:
      return "changed";
    case event_kind::suspected:
      return "suspected";
    case event_kind::refuted:
      return "refuted";
    case event_kind::died:
      return "died";
    case event_kind::left:
      return "left";
    case event_kind::forgotten:
      return "forgotten";
  }
  return "unknown";
}

interface_revision interface_revision_of(const member& host, std::string_view service) {
  constexpr std::uint64_t max_ordinals = 1 << 16;
  std::uint64_t ordinal_end = 0, method_count = 0;
  for (const auto& offered : host.registration.services) {
    if (offered.name != service) continue;
    const auto& bounds = offered.methods.bounds;
    for (std::size_t i = 1; i < bounds.size(); i += 2) {
      method_count += bounds[i] - bounds[i - 1];
      if (const auto ordinal = bounds[i] - offered.interface_id; ordinal <= max_ordinals)
        ordinal_end = ordinal;
    }
  }
  return {ordinal_end, method_count};
}

}  // namespace troupe::membership
