// Loads a node's cluster keys and certificate at startup, and decides whether a node without keys may listen.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include <troupe/options/node_options.hpp>

#include "net/security/credentials.hpp"
#include "net/security/keyring.hpp"
#include "node/config/environment.hpp"

namespace troupe {

inline security::certificate_files certificate_files_of(const trust_options& trust) {
  return {trust.certificate, trust.certificate_key, trust.certificate_authority};
}

/// Loads the cluster keys from the first source that exists:
///
/// 1. The file that the option `keyring` names.
/// 2. The option `cluster_key`. If `keyring` names a file that does not exist, the file is created.
/// 3. The keyring of a local cluster that `troupe up` started, if the option `join` names one of its nodes.
///
/// If neither option is set, both are first filled in from their environment variables. Returns an empty
/// keyring if there is no source. Fails if the keyring file cannot be read or written, or if the key is
/// malformed.
result<security::keyring> load_keys(node_options& options);

/// Loads the certificate that the options or their environment variables name, or returns nullopt if there is
/// none. An observer (a client-only node) that joins a local `troupe up` cluster falls back to that cluster's
/// operator certificate. For a cluster member, an empty `options.name` or `options.cluster` is filled in from
/// the certificate.
///
/// Fails if the certificate cannot be read or is invalid. For a member, fails with `failed_precondition` if
/// the certificate was issued for another name or cluster, or if `keys` is empty, because gossip is encrypted
/// with the cluster keys and not with TLS.
result<std::optional<security::credentials>> load_certificate(node_options& options,
                                                              const security::keyring& keys);

/// Fails with `failed_precondition` if the node would listen on a non-loopback address without a cluster key,
/// unless the option `insecure` is set.
result<void> check_may_listen(const node_options& options, const security::keyring& keys);

/// Returns the nearest .troupe directory, searching upward from the working directory. Without one,
/// returns the path that it would have in the working directory. In parent directories such as /tmp, a
/// .troupe that belongs to another user is skipped, because its state files name programs that would be
/// executed.
std::filesystem::path find_state_directory();
/// Returns the path at which programs of the same user find the keyring of the local node that listens on
/// `port`. `cluster_directory` is .troupe/NAME.
std::filesystem::path keyring_path_for_port(const std::filesystem::path& cluster_directory,
                                            std::uint16_t port);
/// Returns the path of the certificate that command-line tools use to connect to a local cluster. The file
/// exists only if the cluster uses certificates.
std::filesystem::path operator_certificate_path(const std::filesystem::path& cluster_directory);

}  // namespace troupe
