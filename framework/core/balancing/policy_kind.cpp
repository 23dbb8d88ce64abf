#include "balancing/policy_kind.hpp"

#include <string>
#include <vector>

#include "base/did_you_mean.hpp"
#include "base/strings.hpp"

namespace troupe::balancing {

std::string_view to_string(policy_kind value) {
  for (const auto& choice : policy_names)
    if (choice.value == static_cast<std::uint8_t>(value)) return choice.name;
  return "?";
}

result<policy_kind> parse_policy_kind(std::string_view text) {
  std::vector<std::string_view> names;
  for (const auto& choice : policy_names) {
    if (text == choice.name) return static_cast<policy_kind>(choice.value);
    names.push_back(choice.name);
  }
  return {code::invalid_argument, "unknown balancing policy \"" + std::string(text) + "\"; valid policies: " +
                                      strings::join(names, ", ") + did_you_mean(text, names)};
}

}  // namespace troupe::balancing
