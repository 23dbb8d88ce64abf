// Formats byte counts for display.
#pragma once

#include <array>
#include <cstdint>
#include <cstdio>
#include <string>

namespace troupe {

/// Returns a string such as "512 bytes", "4 KiB" or "8.7 MiB".
inline std::string format_bytes(std::uint64_t bytes) {
  constexpr std::array<const char*, 4> units = {"bytes", "KiB", "MiB", "GiB"};
  auto value = static_cast<double>(bytes);
  std::size_t unit = 0;
  for (; value >= 1024 && unit + 1 < units.size(); ++unit) value /= 1024;
  std::array<char, 32> text{};
  const bool is_integer = value == static_cast<double>(static_cast<std::uint64_t>(value));
  std::snprintf(text.data(), text.size(), is_integer ? "%.0f %s" : "%.1f %s", value, units[unit]);
  return text.data();
}

}  // namespace troupe
