#include "option_names.hpp"

#include <charconv>
#include <cmath>
#include <optional>

#include <troupe/time.hpp>

#include "base/did_you_mean.hpp"

namespace troupe::simulator {

namespace {

/// Returns true if `suffix` is the whole dotted name, or its last components.
bool has_dotted_suffix(std::string_view name, std::string_view suffix) {
  return name == suffix || (name.ends_with(suffix) && name[name.size() - suffix.size() - 1] == '.');
}

std::optional<double> read_value(std::string_view text) {
  double number = 0;
  const auto [rest, failure] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (failure == std::errc{} && rest == text.data() + text.size() && std::isfinite(number)) return number;
  if (text == "true" || text == "false") return text == "true" ? 1 : 0;
  if (const auto time = parse_duration(text)) return to_seconds(*time);
  return std::nullopt;
}

}  // namespace

std::vector<const option_names::entry*> option_names::ending_with(std::string_view name) const {
  std::vector<const entry*> matching;
  for (const auto& candidate : entries_)
    if (has_dotted_suffix(candidate.name, name)) matching.push_back(&candidate);
  return matching;
}

result<const option_names::entry*> option_names::find(std::string_view name) const {
  const auto matching = ending_with(normalize_option_name(name));
  if (matching.size() == 1) return matching.front();
  std::vector<std::string_view> names;
  std::string listing;
  for (const auto& candidate : entries_) names.push_back(candidate.name);
  for (const auto* candidate : matching)
    listing.append(listing.empty() ? "" : " or ").append(candidate->name);
  const auto quoted_name = "'" + std::string(name) + "'";
  if (!matching.empty())
    return error{code::invalid_argument, "option " + quoted_name + " is ambiguous; write " + listing};
  for (const auto& candidate : entries_)
    listing.append(listing.empty() ? "" : ", ").append(shortest_name(candidate));
  const auto suggestion = did_you_mean(normalize_option_name(name), names);
  return error{
      code::invalid_argument,
      "unknown option " + quoted_name + (suggestion.empty() ? "; valid options are " + listing : suggestion)};
}

std::string option_names::shortest_name(const entry& target) const {
  for (auto dot = target.name.rfind('.'); dot != std::string::npos; dot = target.name.rfind('.', dot - 1)) {
    auto suffix = target.name.substr(dot + 1);
    if (ending_with(suffix).size() == 1) return suffix;
  }
  return target.name;
}

result<void> option_names::read(std::string_view name, std::string_view value, settings& overrides) const {
  const auto match = find(name);
  if (!match) return match.error();
  const auto number = read_value(value);
  if (!number)
    return option_error(name, "'" + std::string(value) + "'",
                        "a number, a duration such as 2ms, true or false");
  overrides[shortest_name(**match)] = *number;
  return {};
}

result<void> option_names::apply(const settings& overrides, void* object) const {
  for (const auto& [name, value] : overrides) {
    const auto match = find(name);
    if (!match) return match.error();
    if (auto status = (*match)->descriptor->set_number((*match)->locate(object), value, name); !status)
      return status;
  }
  return {};
}

}  // namespace troupe::simulator
