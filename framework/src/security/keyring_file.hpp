// The ring on disk: a text (see keyring.hpp) that only its owner may read, replaced as a whole.
#pragma once

#include <string>

#include <troupe/base/result.hpp>

#include "security/keyring.hpp"

namespace troupe::security {

/// Errors, all naming the file: not_found; permission_denied where it cannot be read, or where others can;
/// invalid_argument for what is no ring, with the line, and for an empty one.
result<keyring> read_ring_file(const std::string& path);

/// As write_private_file does.
result<void> write_ring_file(const std::string& path, const keyring& what);

}  // namespace troupe::security
