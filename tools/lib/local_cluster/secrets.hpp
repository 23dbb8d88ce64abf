// What the nodes of a local cluster know each other by: a keyring each, and certificates where it has these.
//
//   .troupe/shop/keys/          one keyring a node, unless the cluster is insecure
//   .troupe/shop/ports/         links to them, by the node's port: for programs that are started by hand
//   .troupe/shop/certificates/  the authority, an operator's certificate, and one a node
//   .troupe/shop/keys/.tokens   whose token is whose at its gateway: one, of who runs the cluster
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <troupe/base/option_list.hpp>
#include <troupe/base/result.hpp>

#include "cluster_file.hpp"
#include "cluster_state.hpp"

namespace troupe::local {

/// A key for the first node; the others copy it. Errors: unavailable, with what the system said.
result<void> make_secrets(const std::filesystem::path& folder, const cluster_file& what,
                          const std::string& first_node);
void remove_secrets(const std::filesystem::path& folder);

/// The options that a node gets, which is to start now. Its keyring is its own from then on; its certificate
/// is a new one. Errors as above.
result<std::vector<option_setting>> secrets_for(const std::filesystem::path& folder, const cluster_state& all,
                                                const node_record& node);

/// A node's file; empty where there is none.
std::string keyring_of(const std::filesystem::path& folder, const std::string& node);
/// The tokens file of the cluster's gateways; empty if there is none.
std::string tokens_in(const std::filesystem::path& folder);
/// The token by which a gateway knows who runs the cluster; empty where there is none.
std::string operator_token(const std::filesystem::path& folder);
/// That of who runs the cluster; empty where there is none.
std::string certificate_in(const std::filesystem::path& folder);

}  // namespace troupe::local
