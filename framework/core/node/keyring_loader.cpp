#include "node/keyring_loader.hpp"

#include <optional>
#include <string>

#include <sys/stat.h>
#include <unistd.h>

#include <troupe/endpoint.hpp>

#include "base/option_list.hpp"
#include "net/security/keyring_file.hpp"
#include "net/security/private_file.hpp"
#include "runtime/clock.hpp"

namespace troupe {

namespace {

namespace fs = std::filesystem;

/// Returns the port of the seed node address `seed` (HOST:PORT), or nullopt if the host is not loopback.
std::optional<std::uint16_t> local_port(const std::string& seed) {
  const auto parts = split_host_port(seed);
  if (!parts) return std::nullopt;
  const auto address = parse_endpoint(seed);
  if (parts->host != "localhost" && !(address && address->is_loopback())) return std::nullopt;
  return parts->port;
}

/// The keyring and operator certificate of a cluster that `troupe up` started on this machine. A path is
/// empty if there is no such file.
struct local_secrets {
  fs::path keyring, certificate;
};
/// Looks for the cluster that contains one of `seeds`.
local_secrets find_local_secrets(const std::vector<std::string>& seeds) {
  std::error_code ignored;
  for (const auto& seed : seeds)
    if (const auto port = local_port(seed))
      for (const auto& cluster : fs::directory_iterator(find_state_directory(), ignored))
        if (auto file = keyring_path_for_port(cluster.path(), *port);
            fs::exists(file, ignored) && security::is_owned_by_current_user(cluster.path().string())) {
          const auto certificate = operator_certificate_path(cluster.path());
          return {file, fs::exists(certificate, ignored) ? certificate : fs::path()};
        }
  return {};
}

result<security::keyring> create_keyring(const node_options& options) {
  security::keyring keys;
  const auto cluster_key = security::key::parse(options.cluster_key);
  if (!cluster_key)
    return error{cluster_key.error().code, "option cluster-key: " + cluster_key.error().message};
  if (const auto installed = keys.install(*cluster_key); !installed) return installed.error();
  if (!options.keyring.empty())
    if (const auto written = security::write_keyring_file(options.keyring, keys); !written)
      return written.error();
  return keys;
}

}  // namespace

fs::path find_state_directory() {
  std::error_code ignored;
  const auto current = fs::current_path(ignored);
  for (auto directory = current;; directory = directory.parent_path()) {
    struct stat info {};
    if (::lstat((directory / ".troupe").c_str(), &info) == 0 &&
        (directory == current || info.st_uid == ::geteuid()))
      return directory / ".troupe";
    if (!directory.has_relative_path()) return current / ".troupe";
  }
}

fs::path keyring_path_for_port(const fs::path& cluster_directory, std::uint16_t port) {
  return cluster_directory / "ports" / std::to_string(port);
}

fs::path operator_certificate_path(const fs::path& cluster_directory) {
  return cluster_directory / "certificates" / "operator.pem";
}

result<security::keyring> load_keys(node_options& options) {
  if (options.keyring.empty() && options.cluster_key.empty()) {
    options.keyring = getenv_or_empty(keyring_variable);
    options.cluster_key = getenv_or_empty(cluster_key_variable);
  }
  if (!options.keyring.empty()) {
    // The file takes precedence, because it reflects key rotations that happened after `cluster_key` was set.
    auto stored = security::read_keyring_file(options.keyring);
    if (stored || stored.error().code != code::not_found || options.cluster_key.empty()) return stored;
  }
  if (!options.cluster_key.empty()) return create_keyring(options);
  const auto local_keyring = find_local_secrets(options.join).keyring;
  return local_keyring.empty() ? security::keyring() : security::read_keyring_file(local_keyring.string());
}

result<std::optional<security::credentials>> load_certificate(node_options& options,
                                                              const security::keyring& keys) {
  auto& trust = options.trust;
  if (trust.certificate.empty()) trust.certificate = getenv_or_empty(certificate_variable);
  if (trust.certificate_key.empty()) trust.certificate_key = getenv_or_empty(certificate_key_variable);
  if (trust.certificate_authority.empty())
    trust.certificate_authority = getenv_or_empty(certificate_authority_variable);
  if (trust.certificate.empty() && !(trust.certificate_key.empty() && trust.certificate_authority.empty()))
    return option_error("certificate", "empty", "a file if certificate_key or certificate_authority is set");
  if (trust.certificate.empty() && options.role == node_role::observer)
    trust.certificate = find_local_secrets(options.join).certificate.string();
  if (trust.certificate.empty()) return std::optional<security::credentials>();
  auto loaded = security::read_credentials(certificate_files_of(trust));
  if (!loaded) return loaded.error();
  const bool is_member = options.role == node_role::member;
  if (keys.empty() && is_member)
    return error{code::failed_precondition,
                 "a member with a certificate also needs the cluster key, which encrypts its gossip; set the "
                 "'keyring' option"};
  if (const auto validity =
          security::verify_chain(*loaded, static_cast<std::int64_t>(runtime::wall_seconds()));
      !validity)
    return error{validity.error().code, "peers would reject certificate " + options.trust.certificate + ": " +
                                            validity.error().message};
  const auto& subject = loaded->subject;
  if (is_member && options.name.empty()) options.name = subject.name;
  if (is_member && options.cluster.empty()) options.cluster = subject.cluster;
  const bool is_mismatch = is_member && (subject.kind != principal_kind::node ||
                                         subject.name != options.name || subject.cluster != options.cluster);
  if (is_mismatch)
    return error{code::failed_precondition, "certificate " + options.trust.certificate + " belongs to " +
                                                to_string(subject) + ", but this is node '" + options.name +
                                                "' of cluster '" + options.cluster + "'"};
  return std::optional(std::move(*loaded));
}

result<void> check_may_listen(const node_options& options, const security::keyring& keys) {
  const auto listen_address = parse_endpoint(options.listen);
  if (!keys.empty() || options.trust.insecure || (listen_address && listen_address->is_loopback())) return {};
  return error{code::failed_precondition,
               "listening on " + options.listen +
                   " requires a cluster key, because any host that reaches the node could otherwise read its "
                   "traffic, call its services and stop it; run `troupe keyring new FILE` and set the "
                   "'keyring' option to that file, or pass --insecure true"};
}

}  // namespace troupe
