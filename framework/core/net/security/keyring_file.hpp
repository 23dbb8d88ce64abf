// Reads and writes the keyring file. It uses the text format in keyring.hpp, is readable only by its owner,
// and is replaced atomically.
#pragma once

#include <string>

#include <troupe/result.hpp>

#include "net/security/keyring.hpp"

namespace troupe::security {

/// Reads a keyring. All errors name the file: not_found; permission_denied if the file is unreadable or other
/// users have access to it; invalid_argument if it is malformed or has no usable key.
result<keyring> read_keyring_file(const std::string& path);

/// Replaces the file atomically. See `write_private_file`.
result<void> write_keyring_file(const std::string& path, const keyring& keys);

}  // namespace troupe::security
