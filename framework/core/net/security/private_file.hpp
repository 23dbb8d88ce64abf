// Reads and writes files that hold secrets or trust anchors, and checks their permissions. All functions are
// thread-safe.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

namespace troupe::security {

/// The owner, group and permission bits of a file.
struct file_access {
  std::uint32_t owner, group, mode;
};

/// Returns true if the permissions of `file` are strict enough for a secret, in a process that runs as
/// `user`. Normally only the owner may have access. As in PostgreSQL, a file owned by root may also be
/// readable by its group, because Kubernetes mounts Secrets that way. That exception does not apply if `user`
/// is root and the group is root too.
bool is_private(const file_access& file, std::uint32_t user);

/// Reads a file that holds a secret, following symbolic links. `description` names the file in errors, for
/// example "the keyring". Errors: not_found; permission_denied if the file is unreadable or fails
/// `is_private`; invalid_argument if it is not a regular file or exceeds 1 MiB.
result<std::string> read_private_file(const std::string& description, const std::string& path);

/// Reads a file of certificates or other trusted data. If the file contains a PEM private key, the rules of
/// `read_private_file` apply. Otherwise it may be world-readable, but not world-writable. Fails with the same
/// errors as `read_private_file`.
result<std::string> read_trusted_file(const std::string& description, const std::string& path);

/// Returns an opaque value that changes when the file is written, replaced or has its mode changed, or when a
/// symbolic link on its path is redirected. Empty if the file does not exist.
std::string file_version(const std::string& path);

/// Atomically replaces a file with mode 0600, by writing and syncing a temporary file and renaming it. A
/// crash leaves either the old or the new contents. Blocks on disk I/O. Returns unavailable, with the system
/// error, on failure.
result<void> write_private_file(const std::string& description, const std::string& path,
                                std::string_view text);

/// Returns true if the file or directory is owned by the effective user of this process. Use this to detect a
/// path that another user has planted.
bool is_owned_by_current_user(const std::string& path);

/// Overwrites `text` with zeros, so that the secret does not remain in freed memory.
void wipe(std::string& text);

}  // namespace troupe::security
