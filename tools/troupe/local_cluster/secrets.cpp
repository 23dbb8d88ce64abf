#include "secrets.hpp"

#include <ctime>
#include <string_view>

#include <troupe/principal.hpp>

#include "certificate_authority/certificate_authority.hpp"
#include "net/security/keyring_file.hpp"
#include "net/security/private_file.hpp"
#include "node/keyring_loader.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;

constexpr duration certificate_lifetime = std::chrono::hours(24 * 365);

fs::path keys_directory(const fs::path& directory) { return directory / "keys"; }
fs::path ports_directory(const fs::path& directory) {
  return keyring_path_for_port(directory, 0).parent_path();
}
fs::path certificates_directory(const fs::path& directory) {
  return operator_certificate_path(directory).parent_path();
}
fs::path authority_file(const fs::path& directory) {
  return certificates_directory(directory) / "authority.pem";
}
fs::path keyring_file(const fs::path& directory, const std::string& node) {
  return keys_directory(directory) / node;
}

fs::path tokens_file(const fs::path& directory) { return keys_directory(directory) / ".tokens"; }
constexpr std::string_view operator_token_prefix = "operator:troupe ";

std::string path_if_exists(const fs::path& file) {
  std::error_code ignored;
  return fs::exists(file, ignored) ? file.string() : std::string();
}

result<void> create_private_directory(const fs::path& directory) {
  std::error_code failure;
  fs::create_directory(directory, failure);
  fs::permissions(directory, fs::perms::owner_all, failure);
  if (failure)
    return error{code::unavailable, "cannot create " + directory.string() + ": " + failure.message()};
  return {};
}

result<void> issue_certificate(const fs::path& directory, const principal& identity, const fs::path& path) {
  auto authority = security::read_private_file("the CA file", authority_file(directory).string());
  if (!authority) return authority.error();
  auto certificate =
      security::issue_certificate(*authority, identity, certificate_lifetime, std::time(nullptr));
  security::wipe(*authority);
  if (!certificate) return certificate.error();
  auto written = security::write_private_file("the certificate", path.string(), *certificate);
  security::wipe(*certificate);
  return written;
}

result<void> create_certificates(const fs::path& directory, const std::string& cluster) {
  if (auto created = create_private_directory(certificates_directory(directory)); !created) return created;
  auto authority = security::create_ca(cluster, certificate_lifetime, std::time(nullptr));
  auto written = security::write_private_file("the CA file", authority_file(directory).string(), authority);
  security::wipe(authority);
  if (!written) return written;
  return issue_certificate(directory, {cluster, std::string(principal_kind::human_operator), "troupe"},
                           operator_certificate_path(directory));
}

/// Gives a node the keys of all other nodes, if it has no keyring yet or the cluster uses certificates. Nodes
/// with certificates do not fetch the keys that were rotated while they were stopped.
result<void> update_keyring(const fs::path& directory, const cluster_state& state, const std::string& node) {
  const auto node_keyring = keyring_file(directory, node);
  std::error_code ignored;
  if (fs::exists(node_keyring, ignored) && !fs::exists(authority_file(directory), ignored)) return {};
  security::keyring merged;
  for (const auto& other : state.nodes)
    if (const auto keys = security::read_keyring_file(keyring_file(directory, other.name).string()))
      merged.merge(*keys);
  return merged.empty() ? result<void>() : security::write_keyring_file(node_keyring.string(), merged);
}

}  // namespace

result<void> create_secrets(const fs::path& directory, const cluster_file& cluster,
                            const std::string& first_node) {
  if (cluster.insecure) return {};
  if (auto created = create_private_directory(keys_directory(directory)); !created) return created;
  security::keyring keys;
  if (const auto created = keys.install(security::key::generate()); !created) return created.error();
  const auto token = std::string(operator_token_prefix) + security::key::generate().to_text() + "\n";
  if (auto saved = security::write_private_file("the token file", tokens_file(directory).string(), token);
      !saved)
    return saved;
  const auto written = security::write_keyring_file(keyring_file(directory, first_node).string(), keys);
  return written && cluster.certificates ? create_certificates(directory, cluster.name) : written;
}

void remove_secrets(const fs::path& directory) {
  std::error_code ignored;
  for (const auto& subdirectory :
       {keys_directory(directory), ports_directory(directory), certificates_directory(directory)})
    fs::remove_all(subdirectory, ignored);
}

result<std::vector<option_setting>> prepare_node_secrets(const fs::path& directory,
                                                         const cluster_state& state,
                                                         const node_record& node) {
  std::vector<option_setting> options;
  std::error_code ignored;
  if (!fs::exists(keys_directory(directory), ignored)) return options;
  if (const auto shared = update_keyring(directory, state, node.name); !shared) return shared.error();
  const auto node_keyring = keyring_file(directory, node.name);
  options = {{"keyring", node_keyring.string()}};
  // The symlink lets a client that is started manually find the keyring from the node's port.
  const auto link = keyring_path_for_port(directory, node.port);
  fs::create_directory(link.parent_path(), ignored);
  fs::remove(link, ignored);
  fs::create_symlink(node_keyring, link, ignored);
  if (!fs::exists(authority_file(directory), ignored)) return options;
  const auto certificate_path = certificates_directory(directory) / (node.name + ".pem");
  const principal identity{state.cluster, std::string(principal_kind::node), node.name};
  if (const auto issued = issue_certificate(directory, identity, certificate_path); !issued)
    return issued.error();
  options.push_back({"certificate", certificate_path.string()});
  return options;
}

std::string keyring_of(const fs::path& directory, const std::string& node) {
  return path_if_exists(keyring_file(directory, node));
}

std::string tokens_in(const fs::path& directory) { return path_if_exists(tokens_file(directory)); }

std::string operator_token(const fs::path& directory) {
  const auto text = security::read_private_file("the token file", tokens_file(directory).string());
  if (!text || !text->starts_with(operator_token_prefix)) return {};
  return text->substr(operator_token_prefix.size(), text->find('\n') - operator_token_prefix.size());
}

std::string certificate_in(const fs::path& directory) {
  return path_if_exists(operator_certificate_path(directory));
}

}  // namespace troupe::local
