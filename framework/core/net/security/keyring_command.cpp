#include "net/security/keyring_command.hpp"

#include <algorithm>
#include <array>

namespace troupe::security {

result<std::string> apply_keyring_command(std::string_view command, std::uint64_t now, keyring& keys) {
  std::array<std::string_view, 3> words;
  for (auto& word : words) {
    const auto end = std::min(command.find(' '), command.size());
    word = command.substr(0, end);
    command.remove_prefix(std::min(end + 1, command.size()));
  }
  const auto [action, argument, modifier] = words;
  if (action == "install" && modifier.empty()) {
    const auto new_key = key::parse(argument);
    if (!new_key) return new_key.error();
    const auto installed = keys.install(*new_key);
    if (!installed) return installed.error();
    return "key " + to_string(*installed) + " is installed";
  }
  const auto id = parse_key_id(argument);
  if (id && action == "use" && modifier.empty()) {
    if (const auto status = keys.use(*id); !status) return status.error();
    return "key " + to_string(*id) + " is primary";
  }
  if (id && action == "retire" && (modifier.empty() || modifier == "compromised")) {
    const auto reason = modifier.empty() ? retirement::routine : retirement::compromised;
    if (const auto status = keys.retire(*id, reason, now); !status) return status.error();
    return "key " + to_string(*id) + (modifier.empty() ? " is retired" : " is forgotten");
  }
  return error{code::invalid_argument,
               "invalid keyring command; expected 'install KEY', 'use ID', 'retire ID' or 'retire ID "
               "compromised', where ID is eight hexadecimal digits"};
}

}  // namespace troupe::security
