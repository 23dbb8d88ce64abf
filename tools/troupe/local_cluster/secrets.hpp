// Generates and locates the credentials of a local cluster: keyrings, certificates and the gateway token.
//
//   .troupe/shop/keys/          one keyring per node, unless the cluster is insecure
//   .troupe/shop/ports/         symlinks to the keyrings by port, for clients that are started manually
//   .troupe/shop/certificates/  the CA, the operator's certificate, and one certificate per node
//   .troupe/shop/keys/.tokens   the gateway's token file, which contains the operator's token
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/options/routing.hpp>
#include <troupe/result.hpp>

#include "base/option_list.hpp"
#include "cluster_file.hpp"
#include "cluster_state.hpp"

namespace troupe::local {

/// Generates the credentials of a new cluster: the cluster key, a bearer token for the HTTP gateway and, if
/// the cluster uses certificates, a CA. The key is written to the keyring file of `first_node`, and copied
/// from there for the other nodes. Does nothing for an insecure cluster. Fails with `unavailable` on an I/O
/// error.
result<void> create_secrets(const std::filesystem::path& directory, const cluster_file& cluster,
                            const std::string& first_node);
void remove_secrets(const std::filesystem::path& directory);

/// Writes the credential files of a node that is about to start, and returns the node options that give their
/// paths. The node keeps its keyring across restarts, but gets a new certificate each time. Fails with
/// `unavailable` on an I/O error.
result<std::vector<option_setting>> prepare_node_secrets(const std::filesystem::path& directory,
                                                         const cluster_state& state, const node_record& node);

/// Returns the path of a node's keyring, or an empty string if it has none.
std::string keyring_of(const std::filesystem::path& directory, const std::string& node);
/// Returns the path of the gateway's token file, or an empty string if the file does not exist.
std::string tokens_in(const std::filesystem::path& directory);
/// Returns the operator's bearer token for the gateway, or an empty string if the cluster has no token.
std::string operator_token(const std::filesystem::path& directory);
/// Returns the path of the operator's certificate, or an empty string if the file does not exist.
std::string certificate_in(const std::filesystem::path& directory);

}  // namespace troupe::local
