// A writer of compact JSON text. It avoids the nlohmann library, which is slow to compile.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// Returns `text` as a quoted JSON string. Invalid UTF-8 becomes U+FFFD. All control characters are escaped,
/// including DEL and U+0080 to U+009F, so the result is safe to print on a terminal.
std::string json_string(std::string_view text);

/// Returns a JSON array. Each element must be valid JSON.
std::string json_array(const std::vector<std::string>& elements);
/// Returns the JSON array of `to_json(element)` for each of `elements`.
std::string json_array(const auto& elements, const auto& to_json) {
  std::string json = "[";
  for (const auto& element : elements) json.append(json.size() > 1 ? "," : "").append(to_json(element));
  return json + "]";
}

/// Builds a JSON object. Members keep the order in which they were added; names must be unique.
class json_object {
 public:
  /// Adds a member whose value is the string `text`.
  json_object& add(std::string_view name, std::string_view text) { return add_json(name, json_string(text)); }
  /// Adds a member of any type. `json` is not escaped and must be valid JSON.
  json_object& add_json(std::string_view name, std::string_view json);

  std::string text() const { return '{' + members_ + '}'; }

 private:
  std::string members_;
};

}  // namespace troupe
