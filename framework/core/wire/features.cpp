#include "wire/features.hpp"

namespace troupe::wire {

std::string_view to_string(feature value) {
  switch (value) {
    case feature::test:
      return "test";
  }
  return "?";
}

std::string to_string(feature_set features) {
  std::string text;
  for (std::uint16_t number = 0; number < feature_count; ++number) {
    const auto candidate = static_cast<feature>(number);
    if (!features.has(candidate)) continue;
    if (!text.empty()) text += ", ";
    text += to_string(candidate);
  }
  return text.empty() ? "none" : text;
}

}  // namespace troupe::wire
