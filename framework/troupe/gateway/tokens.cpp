#include <cstddef>
#include <sstream>

#include <troupe/base/name.hpp>
#include <troupe/gateway/changing_file.hpp>
#include <troupe/gateway/tokens.hpp>

namespace troupe::gateway {

namespace {

constexpr std::size_t token_bytes_min = 16;
constexpr std::size_t name_bytes_max = 128;

/// Looks at all of it, wherever it differs.
bool is_same(std::string_view one, std::string_view other) {
  if (one.size() != other.size()) return false;
  unsigned differs = 0;
  for (std::size_t i = 0; i < one.size(); ++i)
    differs |= static_cast<unsigned char>(one[i]) ^ static_cast<unsigned char>(other[i]);
  return differs == 0;
}

}  // namespace

bool is_caller(std::string_view who) {
  const auto colon = who.find(':');
  const auto kind = who.substr(0, colon);
  return colon != std::string_view::npos && (kind == "client" || kind == "operator") &&
         is_name(who.substr(colon + 1), name_bytes_max);
}

result<tokens> tokens::parse(const std::string& text, const std::string& path) {
  tokens read;
  std::istringstream lines(text);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    std::istringstream words(line);
    entry one;
    std::string more;
    if (!(words >> one.who) || one.who.starts_with('#')) continue;
    if (!is_caller(one.who) || !(words >> one.token) || words >> more || one.token.size() < token_bytes_min)
      return error{code::invalid_argument,
                   path + ", line " + std::to_string(number) +
                       ": write client:NAME or operator:NAME, and a token of 16 characters or more"};
    read.all_.push_back(std::move(one));
  }
  return read;
}

result<tokens> tokens::read(const std::string& path) {
  const auto text = read_file(path);
  return text ? parse(*text, path) : text.error();
}

std::optional<std::string> tokens::owner_of(std::string_view token) const {
  std::optional<std::string> found;
  for (const entry& each : all_)
    if (is_same(each.token, token)) found = each.who;
  return found;
}

}  // namespace troupe::gateway
