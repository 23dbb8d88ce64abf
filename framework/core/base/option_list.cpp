#include "base/option_list.hpp"

#include <algorithm>
#include <charconv>

#include "base/did_you_mean.hpp"
#include "base/redaction.hpp"
#include "base/strings.hpp"

namespace troupe {

namespace {

struct size_unit {
  std::string_view name;
  double bytes;
};
constexpr std::array<size_unit, 3> size_units = {
    {{"GiB", 1024. * 1024 * 1024}, {"MiB", 1024. * 1024}, {"KiB", 1024.}}};

bool is_byte_size(const option_bounds& bounds) { return bounds.unit.starts_with("bytes"); }

std::string format_number(double value) {
  std::array<char, 32> text{};
  const bool is_integer = std::abs(value) < 1e15 && value == std::floor(value);
  const auto end =
      is_integer ? std::to_chars(text.data(), text.data() + text.size(), static_cast<std::int64_t>(value)).ptr
                 : std::to_chars(text.data(), text.data() + text.size(), value).ptr;
  return {text.data(), end};
}

/// Formats a size in the largest unit that divides it exactly, such as "64 KiB".
std::string format_size(double bytes) {
  for (const auto& [name, size] : size_units)
    if (bytes >= size && bytes / size == std::floor(bytes / size))
      return format_number(bytes / size) + " " + std::string(name);
  return format_number(bytes) + " bytes";
}

std::string format_for_display(const option& spec, double value) {
  if (spec.kind == option_kind::flag) return value != 0 ? "true" : "false";
  if (spec.kind == option_kind::time) return format_duration(duration(std::llround(value)));
  if (spec.kind == option_kind::choice)
    for (const auto& choice : spec.bounds.choices)
      if (choice.value == static_cast<std::uint8_t>(value)) return std::string(choice.name);
  return is_byte_size(spec.bounds) ? format_size(value) : format_number(value);
}

/// Formats `value` in the syntax that `option::set` accepts.
std::string format_for_input(const option& spec, double value) {
  auto text = format_for_display(spec, value);
  std::erase(text, ' ');
  if (text.ends_with("bytes")) text.resize(text.size() - std::string_view("bytes").size());
  return text;
}

std::string describe_choices(std::span<const option_choice> choices) {
  std::string text;
  for (std::size_t k = 0; k < choices.size(); ++k) {
    if (k > 0) text += k + 1 == choices.size() ? " or " : ", ";
    text += choices[k].name;
  }
  return text;
}

std::string describe_range(const option& spec) {
  const auto& bounds = spec.bounds;
  const bool has_low = bounds.low > -std::numeric_limits<double>::infinity();
  const bool has_high = bounds.high < std::numeric_limits<double>::infinity();
  if (has_low && has_high && !bounds.low_exclusive && !bounds.high_exclusive)
    return format_for_display(spec, bounds.low) + " to " + format_for_display(spec, bounds.high);
  std::string text;
  if (has_low) text = (bounds.low_exclusive ? "above " : "at least ") + format_for_display(spec, bounds.low);
  if (has_high)
    text.append(text.empty() ? "" : " and ")
        .append(bounds.high_exclusive ? "below " : "at most ")
        .append(format_for_display(spec, bounds.high));
  return text;
}

/// Describes the option's type, without its bounds, for use in error messages.
std::string_view describe_kind(const option& spec) {
  if (spec.kind == option_kind::integer && is_byte_size(spec.bounds))
    return "an integer number of bytes, such as 4096 or 64KiB";
  return strings::enum_name(
      spec.kind, {"true or false", "an integer", "a number", "a duration, such as 250us, 300ms, 1.5s or 2m",
                  "a string", "a comma-separated list of strings", ""});
}

error out_of_bounds_error(const option& spec, std::string_view value, std::string_view name) {
  return option_error(name, "'" + std::string(value) + "'", spec.describe_bounds());
}

/// Returns the error for a value that cannot be parsed as the option's type.
error wrong_kind_error(const option& spec, std::string_view value, std::string_view name) {
  std::string requirement(describe_kind(spec));
  if (spec.kind != option_kind::flag && !describe_range(spec).empty())
    requirement += ", " + spec.describe_bounds();
  return option_error(name, "'" + std::string(value) + "'", requirement);
}

bool is_within_bounds(const option_bounds& bounds, double value) {
  const bool meets_low = bounds.low_exclusive ? value > bounds.low : value >= bounds.low;
  const bool meets_high = bounds.high_exclusive ? value < bounds.high : value <= bounds.high;
  return meets_low && meets_high;
}

const option_choice* find_choice(const option& spec, std::string_view text) {
  for (const auto& choice : spec.bounds.choices)
    if (choice.name == text) return &choice;
  return nullptr;
}

error unknown_choice_error(const option& spec, std::string_view text, std::string_view name) {
  auto failure = out_of_bounds_error(spec, text, name);
  std::vector<std::string_view> names;
  for (const auto& choice : spec.bounds.choices) names.push_back(choice.name);
  failure.message += did_you_mean(text, names);
  return failure;
}

std::optional<double> parse_number(const option& spec, std::string_view text) {
  double factor = 1;
  if (is_byte_size(spec.bounds))
    for (const auto& [name, size] : size_units)
      if (text.ends_with(name)) {
        factor = size;
        text.remove_suffix(name.size());
        if (text.ends_with(' ')) text.remove_suffix(1);
        break;
      }
  const auto value = strings::parse_number<double>(text);
  return value && std::isfinite(*value) ? std::optional(*value * factor) : std::nullopt;
}

std::vector<std::string> split_at_commas(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) parts.emplace_back(strings::take_until(text, ','));
  return parts;
}

/// Parses `text` as a value of the option's type, or returns nullopt if it is malformed. Does not check the
/// option's bounds.
std::optional<option_value> parse_value(const option& spec, std::string_view text) {
  switch (spec.kind) {
    case option_kind::flag:
      if (text != "true" && text != "false") return std::nullopt;
      return option_value(text == "true" ? 1. : 0.);
    case option_kind::integer:
    case option_kind::number: {
      const auto number = parse_number(spec, text);
      if (!number || (spec.kind == option_kind::integer && *number != std::floor(*number)))
        return std::nullopt;
      return option_value(*number);
    }
    case option_kind::time:
      if (const auto time = parse_duration(text)) return option_value(to_bound(*time));
      return std::nullopt;
    case option_kind::string:
      return option_value(std::string(text));
    case option_kind::string_list:
      return option_value(split_at_commas(text));
    case option_kind::choice:
      if (const auto* found = find_choice(spec, text)) return option_value(double(found->value));
      return std::nullopt;
  }
  return std::nullopt;
}

bool is_valid_value(const option& spec, const option_value& value) {
  if (const auto* number = std::get_if<double>(&value))
    return spec.kind == option_kind::flag || spec.kind == option_kind::choice ||
           is_within_bounds(spec.bounds, *number);
  if (const auto* text = std::get_if<std::string>(&value))
    return spec.bounds.choices.empty() ? is_within_bounds(spec.bounds, static_cast<double>(text->size()))
                                       : find_choice(spec, *text) != nullptr;
  return true;
}

}  // namespace

error option_error(std::string_view name, std::string_view value, std::string_view requirement) {
  return {code::invalid_argument, "option " + std::string(name) + " is " + redact(value) + ": it must be " +
                                      std::string(requirement)};
}

std::string normalize_option_name(std::string_view raw_name) {
  std::string name(raw_name);
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

result<void> option::set(void* object, std::string_view text, std::string_view display_name) const {
  const auto value = parse_value(*this, text);
  if (!value && kind != option_kind::choice) return wrong_kind_error(*this, text, display_name);
  if (!value || !is_valid_value(*this, *value))
    return bounds.choices.empty() ? out_of_bounds_error(*this, text, display_name)
                                  : unknown_choice_error(*this, text, display_name);
  write(object, *value);
  return {};
}

result<void> option::set_number(void* object, double number, std::string_view display_name) const {
  if (kind == option_kind::flag && (number == 0 || number == 1))
    return set(object, number == 0 ? "false" : "true", display_name);
  if (kind != option_kind::time) return set(object, format_number(number), display_name);
  const option_value nanos = std::round(number * 1e9);
  if (!is_valid_value(*this, nanos))
    return out_of_bounds_error(*this, format_number(number) + " s", display_name);
  write(object, nanos);
  return {};
}

result<void> option::check(const void* object, std::string_view display_name) const {
  const auto value = read(object);
  if (is_valid_value(*this, value)) return {};
  if (const auto* number = std::get_if<double>(&value))
    return option_error(display_name, format_for_display(*this, *number), describe_bounds());
  return out_of_bounds_error(*this, std::get<std::string>(value), display_name);
}

std::string option::format_value(const void* object) const {
  const auto value = read(object);
  if (const auto* number = std::get_if<double>(&value)) return format_for_input(*this, *number);
  if (const auto* single = std::get_if<std::string>(&value)) return *single;
  if (const auto* list = std::get_if<std::vector<std::string>>(&value)) return strings::join(*list, ",");
  return {};
}

std::string option::describe_bounds() const {
  if (!bounds.choices.empty()) return describe_choices(bounds.choices);
  if (kind == option_kind::flag) return std::string(describe_kind(*this));
  if (kind == option_kind::string && bounds.low <= 0 && bounds.high < std::numeric_limits<double>::infinity())
    return "at most " + format_number(bounds.high) + " characters";
  auto text = describe_range(*this);
  if (text.empty()) return std::string(describe_kind(*this));
  if (kind == option_kind::string) return text + " characters";
  const auto unit = is_byte_size(bounds) ? bounds.unit.substr(std::string_view("bytes").size()) : bounds.unit;
  if (!unit.empty()) text.append(unit.starts_with(' ') ? "" : " ").append(unit);
  return text;
}

}  // namespace troupe
