#include "balancing/policy_kind.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "base/did_you_mean.hpp"

namespace troupe::balancing {

static_assert(std::ranges::is_sorted(policy_names, {}, &option_choice::value),
              "policies.def must be in the order of policy_kind");

std::span<const policy_kind> policy_kinds() {
  static constexpr auto all_kinds = [] {
    std::array<policy_kind, policy_names.size()> kinds{};
    for (std::size_t k = 0; k < kinds.size(); ++k) kinds[k] = static_cast<policy_kind>(policy_names[k].value);
    return kinds;
  }();
  return all_kinds;
}

std::string_view to_string(policy_kind value) {
  for (const auto& choice : policy_names)
    if (choice.value == static_cast<std::uint8_t>(value)) return choice.name;
  return "?";
}

result<policy_kind> parse_policy_kind(std::string_view text) {
  std::vector<std::string_view> names;
  std::string name_list;
  for (const auto& choice : policy_names) {
    if (text == choice.name) return static_cast<policy_kind>(choice.value);
    names.push_back(choice.name);
    name_list.append(name_list.empty() ? "" : ", ").append(choice.name);
  }
  const auto suggestion = did_you_mean(text, names);
  return {code::invalid_argument, "unknown balancing policy \"" + std::string(text) +
                                      "\"; valid policies: " + name_list + suggestion};
}

}  // namespace troupe::balancing
