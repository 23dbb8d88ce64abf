#include "base/key_value_list.hpp"

#include <algorithm>
#include <array>
#include <cstddef>

#include "base/escape.hpp"
#include "base/strings.hpp"

namespace troupe {

namespace {

error list_entry_error(std::size_t index, std::string_view problem) {
  return {code::invalid_argument, "entry " + std::to_string(index + 1) + " " + std::string(problem)};
}

/// Returns what is wrong with a header, or an empty string. Source: RFC 9110, sections 5.5 and 5.6.2.
std::string_view header_problem(std::string name, std::string_view value) {
  constexpr std::array reserved = {
      "connection", "content-encoding", "content-length", "content-type",     "expect", "host", "keep-alive",
      "te",         "trailer",          "upgrade",        "transfer-encoding"};
  name = strings::to_lower(name);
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
    const auto entry = strings::take_until(text, ',');
    if (strings::trim(entry).empty()) continue;
    const auto separator = entry.find('=');
    const auto raw_key = strings::trim(entry.substr(0, separator));
    if (separator == std::string_view::npos || raw_key.empty())
      return list_entry_error(index, "does not have the form KEY=VALUE");
    auto key = percent_decode(raw_key);
    auto value = percent_decode(strings::trim(entry.substr(separator + 1)));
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
