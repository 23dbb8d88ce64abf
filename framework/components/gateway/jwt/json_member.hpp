// Reads members of untrusted JSON objects without copying them and without throwing.
#pragma once

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

namespace troupe::gateway {

/// Returns the string member `name`. Returns an empty string if `object` is not an object or has no such
/// string.
inline std::string_view string_member(const nlohmann::json& object, const char* name) {
  const auto found = object.find(name);
  if (found == object.end() || !found->is_string()) return {};
  return found->get_ref<const std::string&>();
}

/// Returns true if the member `name` is the string `text`, or an array that contains it.
inline bool member_contains(const nlohmann::json& object, const char* name, std::string_view text) {
  const auto is_text = [&](const nlohmann::json& value) {
    return value.is_string() && value.get_ref<const std::string&>() == text;
  };
  const auto found = object.find(name);
  if (found == object.end()) return false;
  return found->is_array() ? std::any_of(found->begin(), found->end(), is_text) : is_text(*found);
}

}  // namespace troupe::gateway
