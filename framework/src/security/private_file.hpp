// Reads and writes files that hold secrets or decide whom to trust. All functions are thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe::security {

/// The owner, group and permission bits of a file.
struct file_access {
  std::uint32_t owner, group, mode;
};

/// The rule for every file with a secret, for a process that runs as `user`: only the owner has access. As in
/// PostgreSQL, a file that root owns may also be readable by its group, because Kubernetes mounts a Secret
/// that way. The exception does not apply if root reads a file of group root, since no group needs access
/// then.
bool is_private(const file_access& file, std::uint32_t user);

/// Reads a file with a secret, following symbolic links. `what` names it in errors: "the keyring".
/// Errors: not_found; permission_denied if it is unreadable or fails `is_private`; invalid_argument if it is
/// not a regular file or exceeds 1 MiB.
result<std::string> read_private_file(const std::string& what, const std::string& path);

/// Reads a file that decides whom to trust. If it contains a private key in PEM, this is `read_private_file`.
/// Otherwise the file may be readable by everyone, but must not be writable by everyone. The errors are the
/// same.
result<std::string> read_trusted_file(const std::string& what, const std::string& path);

/// Returns an opaque value that changes when the file is written, replaced or has its mode changed, or when a
/// symbolic link on its path is redirected. Empty if the file does not exist.
std::string file_version(const std::string& path);

/// Beside it first, then renamed over it, both synced: a crash leaves the old one or the new one. Blocks for
/// as long as the disk does. Errors: unavailable, with what the system said.
result<void> write_private_file(const std::string& what, const std::string& path, std::string_view text);

/// Whether the file or folder belongs to this process's user: others may have laid it there.
bool is_own(const std::string& path);

/// Overwrites a secret before it is let go.
void wipe(std::string& text);

}  // namespace troupe::security
