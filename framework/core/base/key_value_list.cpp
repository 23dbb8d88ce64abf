#include "base/key_value_list.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstddef>
#include <optional>

namespace troupe {

namespace {

std::string_view trim_list_item(std::string_view text) {
  constexpr std::string_view whitespace = " \t\r\n";
  text.remove_prefix(std::min(text.find_first_not_of(whitespace), text.size()));
  return text.substr(0, text.find_last_not_of(whitespace) + 1);
}

std::optional<std::string> percent_decode(std::string_view text) {
  std::string decoded;
  while (!text.empty()) {
    auto byte = static_cast<unsigned char>(text[0]);
    const std::size_t size = text[0] == '%' ? 3 : 1;
    if (size > text.size()) return std::nullopt;
    if (size == 3 && std::from_chars(text.data() + 1, text.data() + 3, byte, 16).ptr != text.data() + 3)
      return std::nullopt;
    decoded += static_cast<char>(byte);
    text.remove_prefix(size);
  }
  return decoded;
}

error list_entry_error(std::size_t index, std::string_view problem) {
  return {code::invalid_argument, "entry " + std::to_string(index + 1) + " " + std::string(problem)};
}

/// Returns what is wrong with a header, or an empty string. Source: RFC 9110, sections 5.5 and 5.6.2.
std::string_view header_problem(std::string name, std::string_view value) {
  constexpr std::array reserved = {
      "connection", "content-encoding", "content-length", "content-type",     "expect", "host", "keep-alive",
      "te",         "trailer",          "upgrade",        "transfer-encoding"};
  for (auto& character : name)
    if (character >= 'A' && character <= 'Z') character = static_cast<char>(character - 'A' + 'a');
  if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789!#$%&'*+-.^_`|~") != std::string::npos)
    return "has a name that is not a valid HTTP header name";
  if (std::find(reserved.begin(), reserved.end(), name) != reserved.end())
    return "names a header that the HTTP client controls, such as Host or Content-Type";
  if (std::any_of(value.begin(), value.end(), [](unsigned char byte) { return byte < ' ' || byte == 0x7f; }))
    return "has a line break or another control character in its value";
  return {};
}

}  // namespace

result<key_value_list> parse_key_value_list(std::string_view text) {
  key_value_list entries;
  for (std::size_t index = 0; !text.empty(); ++index) {
    const auto entry = text.substr(0, text.find(','));
    text.remove_prefix(std::min(entry.size() + 1, text.size()));
    if (trim_list_item(entry).empty()) continue;
    const auto separator = entry.find('=');
    const auto raw_key = trim_list_item(entry.substr(0, separator));
    if (separator == std::string_view::npos || raw_key.empty())
      return list_entry_error(index, "does not have the form KEY=VALUE");
    auto key = percent_decode(raw_key);
    auto value = percent_decode(trim_list_item(entry.substr(separator + 1)));
    if (!key || !value) return list_entry_error(index, "has invalid percent-encoding; write '%' as %25");
    std::erase_if(entries, [&key](const auto& earlier) { return earlier.first == *key; });
    entries.emplace_back(std::move(*key), std::move(*value));
  }
  return entries;
}

result<key_value_list> parse_header_list(std::string_view text) {
  auto headers = parse_key_value_list(text);
  if (!headers) return headers;
  for (std::size_t i = 0; i < headers->size(); ++i)
    if (const auto problem = header_problem((*headers)[i].first, (*headers)[i].second); !problem.empty())
      return list_entry_error(i, problem);
  return headers;
}

}  // namespace troupe
