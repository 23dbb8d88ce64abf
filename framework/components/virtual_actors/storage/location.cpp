#include "virtual_actors/storage/location.hpp"

#include <algorithm>
#include <charconv>

namespace troupe::storage {

namespace {

error invalid_parameter(std::string_view name, const std::string& expected) {
  return {code::invalid_argument,
          "the store parameter '" + std::string(name) + "' is invalid; expected " + expected};
}

/// Applies a parameter of the form NAME=VALUE. Returns false if it is not one of Troupe's.
result<bool> apply_parameter(std::string_view parameter, store_options& options) {
  const auto name = parameter.substr(0, parameter.find('='));
  const auto value = parameter.substr(std::min(name.size() + 1, parameter.size()));
  if (name == "durability") {
    if (value != "full" && value != "relaxed") return invalid_parameter(name, "'full' or 'relaxed'");
    options.is_durable = value == "full";
  } else if (name == "pool_size") {
    const auto [end, status] = std::from_chars(value.data(), value.data() + value.size(), options.pool_size);
    if (status != std::errc() || end != value.data() + value.size() || options.pool_size < 2 ||
        options.pool_size > 64)
      return invalid_parameter(name, "a number from 2 to 64");
  } else if (name == "request_timeout") {
    const auto timeout = parse_duration(value);
    if (!timeout || *timeout < 10ms || *timeout > 1h)
      return invalid_parameter(name, "a duration from 10ms to 1h");
    options.request_timeout = *timeout;
  } else {
    return false;
  }
  return true;
}

}  // namespace

result<store_location> parse_location(std::string_view location) {
  // Search from the end, because libpq accepts a question mark in the password.
  auto position = location.rfind('?');
  store_location parsed{std::string(location.substr(0, position)), {}};
  for (char separator = '?'; position != std::string_view::npos;) {
    const auto start = position + 1;
    position = location.find('&', start);
    const auto parameter = location.substr(start, position - start);
    const auto is_known = apply_parameter(parameter, parsed.options);
    if (!is_known) return is_known.error();
    if (*is_known) continue;
    parsed.address.append(1, separator).append(parameter);
    separator = '&';
  }
  return parsed;
}

}  // namespace troupe::storage
