// Key rotation commands, which `troupe keyring` encrypts and sends to a node as text:
//
//   install KEY             adds a key for decryption, without making it primary
//   use ID                  makes an installed key the primary key, which encrypts
//   retire ID               retires a key; see keyring.hpp for its grace period
//   retire ID compromised   erases a key immediately, so that no node accepts it any more
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

#include "net/security/keyring.hpp"

namespace troupe::security {

/// Applies `command` to `keys` and returns a description of the result. `now` is Unix time in seconds.
/// Returns invalid_argument if the command is malformed, or the error from the `keyring` method. On error,
/// `keys` is unchanged.
result<std::string> apply_keyring_command(std::string_view command, std::uint64_t now, keyring& keys);

}  // namespace troupe::security
