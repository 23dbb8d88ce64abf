// Which keys a node begins with, and what it may do without any.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>

#include <troupe/config/options.hpp>

#include "config/environment.hpp"
#include "security/credentials.hpp"
#include "security/keyring.hpp"

namespace troupe {

inline security::certificate_files certificate_files_of(const trust_options& trust) {
  return {trust.certificate, trust.certificate_key, trust.certificate_authority};
}

/// The keyring's where there is that file; else `cluster_key`, for which the file is made where one is named.
/// Where neither option is set, they are taken from their variables; without those, and where the node joins
/// others on this machine that `troupe up` started from this folder, the keys are theirs. Else none. Errors:
/// those of security::read_ring_file, write_ring_file and security::key::parse.
result<security::keyring> load_keys(node_options& options);

/// That of the option certificate, else of its variable, else, for an observer, of who runs the cluster that
/// it joins on this machine, as above. Else nothing. A member without a name, or a cluster, has the
/// certificate's. Errors: those of security::read_credentials and check; failed_precondition for a member
/// without `keys`, as gossip is sealed by these alone, and for a certificate of somebody else.
result<std::optional<security::credentials>> load_certificate(node_options& options,
                                                              const security::keyring& keys);

/// Errors: failed_precondition for a node that others could reach, and that has nothing to know them by.
result<void> may_listen(const node_options& options, const security::keyring& keys);

/// The .troupe of the current folder, or of the nearest above it. Not another user's there, as in /tmp: a
/// state names programs that would be run.
std::filesystem::path nearest_state();
/// Where a program of the same user finds the keyring of a node that listens on a port of this machine.
/// `folder`: the cluster's, .troupe/NAME.
std::filesystem::path keyring_by_port(const std::filesystem::path& folder, std::uint16_t port);
/// And the certificate of an operator, where the cluster has any.
std::filesystem::path operator_certificate(const std::filesystem::path& folder);

}  // namespace troupe
