// A substring test for assertions, because C++20 has no `std::string::contains`.
#pragma once

#include <string>
#include <string_view>

inline bool contains(const std::string& text, std::string_view part) {
  return text.find(part) != std::string::npos;
}
