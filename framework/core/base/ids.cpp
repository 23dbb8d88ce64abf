#include <array>
#include <charconv>

#include <xxhash.h>

#include <troupe/ids.hpp>

#include "base/strings.hpp"

namespace troupe {

node_id node_id_of(std::string_view cluster, std::string_view name) {
  const auto hashed = hash_of(name, hash_of(cluster));
  return node_id{hashed == 0 ? 1 : hashed};
}

std::string to_hex(std::uint64_t value) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string text(16, '0');
  for (int i = 15; i >= 0; --i, value >>= 4) text[static_cast<std::size_t>(i)] = digits[value & 15];
  return text;
}

std::uint64_t caller_tag(const identity& caller) { return mix(caller.node.value ^ mix(caller.epoch.value)); }

std::string call_name(const identity& caller, call_id call) {
  std::array<char, 16> digits{};
  const auto end = std::to_chars(digits.data(), digits.data() + digits.size(), call.value, 16).ptr;
  return to_hex(caller_tag(caller)) + "-" + std::string(digits.data(), end);
}

std::optional<named_call> parse_call_name(std::string_view text) {
  constexpr std::size_t dash_pos = 16;
  if (text.size() < dash_pos + 2 || text[dash_pos] != '-') return std::nullopt;
  const auto caller = strings::parse_number<std::uint64_t>(text.substr(0, dash_pos), 16);
  const auto call = strings::parse_number<std::uint64_t>(text.substr(dash_pos + 1), 16);
  if (!caller || !call) return std::nullopt;
  return named_call{*caller, {*call}};
}

std::uint64_t hash_of(const void* data, std::size_t size, std::uint64_t seed) {
  return XXH3_64bits_withSeed(data, size, seed);
}

}  // namespace troupe
