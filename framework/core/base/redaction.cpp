#include "base/redaction.hpp"

namespace troupe {

bool may_contain_secret(std::string_view input) {
  return input.find_first_of("=@\n") != std::string_view::npos;
}

std::string redact(std::string_view input) {
  return std::string(may_contain_secret(input) ? redacted : input);
}

std::string without_option_value(std::string_view argument) {
  const auto end =
      argument.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.");
  const bool is_malformed = end != std::string_view::npos && argument[end] != '=';
  return std::string(argument.substr(0, end)) + (is_malformed ? "..." : "");
}

}  // namespace troupe
