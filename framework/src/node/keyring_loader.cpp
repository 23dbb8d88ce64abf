#include "node/keyring_loader.hpp"

#include <cstdlib>
#include <optional>
#include <string>

#include <sys/stat.h>
#include <unistd.h>

#include <troupe/base/endpoint.hpp>

#include "runtime/clock.hpp"
#include "security/keyring_file.hpp"
#include "security/private_file.hpp"

namespace troupe {

namespace {

namespace fs = std::filesystem;

/// The port, where `seed` is on this machine.
std::optional<std::uint16_t> local_port(const std::string& seed) {
  const auto parts = split_host_port(seed);
  if (!parts) return std::nullopt;
  const auto where = parse_endpoint(seed);
  if (parts->host != "localhost" && !(where && where->is_loopback())) return std::nullopt;
  return parts->port;
}

/// Of the cluster on this machine that somebody who is joined belongs to. Empty: there is none.
struct local_secrets {
  fs::path keyring, certificate;
};
local_secrets find_local_secrets(const std::vector<std::string>& joined) {
  std::error_code ignored;
  for (const auto& seed : joined)
    if (const auto port = local_port(seed))
      for (const auto& cluster : fs::directory_iterator(nearest_state(), ignored))
        if (auto file = keyring_by_port(cluster.path(), *port);
            fs::exists(file, ignored) && security::is_own(cluster.path().string())) {
          auto shown = operator_certificate(cluster.path());
          return {std::move(file), fs::exists(shown, ignored) ? std::move(shown) : fs::path()};
        }
  return {};
}

std::string value_of(const char* variable) {
  const auto* const said = std::getenv(variable);
  return said == nullptr ? "" : said;
}

result<security::keyring> make_ring(const node_options& options) {
  security::keyring made;
  const auto given = security::key::parse(options.cluster_key);
  if (!given) return error{given.error().code, "option cluster-key: " + given.error().message};
  if (const auto installed = made.install(*given); !installed) return installed.error();
  if (!options.keyring.empty())
    if (const auto written = security::write_ring_file(options.keyring, made); !written)
      return written.error();
  return made;
}

}  // namespace

fs::path nearest_state() {
  std::error_code gone;
  const auto current = fs::current_path(gone);
  for (auto folder = current;; folder = folder.parent_path()) {
    struct stat about {};
    if (::lstat((folder / ".troupe").c_str(), &about) == 0 &&
        (folder == current || about.st_uid == ::geteuid()))
      return folder / ".troupe";
    if (!folder.has_relative_path()) return current / ".troupe";
  }
}

fs::path keyring_by_port(const fs::path& folder, std::uint16_t port) {
  return folder / "ports" / std::to_string(port);
}

fs::path operator_certificate(const fs::path& folder) { return folder / "certificates" / "operator.pem"; }

result<security::keyring> load_keys(node_options& options) {
  if (options.keyring.empty() && options.cluster_key.empty()) {
    options.keyring = value_of(keyring_variable);
    options.cluster_key = value_of(key_variable);
  }
  if (!options.keyring.empty()) {
    // What the file says counts: it knows of changes since the key was written down elsewhere.
    auto kept = security::read_ring_file(options.keyring);
    if (kept || kept.error().code != code::not_found || options.cluster_key.empty()) return kept;
  }
  if (!options.cluster_key.empty()) return make_ring(options);
  const auto here = find_local_secrets(options.join).keyring;
  return here.empty() ? security::keyring() : security::read_ring_file(here.string());
}

result<std::optional<security::credentials>> load_certificate(node_options& options,
                                                              const security::keyring& keys) {
  auto& trust = options.trust;
  if (trust.certificate.empty()) trust.certificate = value_of(certificate_variable);
  if (trust.certificate_key.empty()) trust.certificate_key = value_of(certificate_key_variable);
  if (trust.certificate_authority.empty())
    trust.certificate_authority = value_of(certificate_authority_variable);
  if (trust.certificate.empty() && !(trust.certificate_key.empty() && trust.certificate_authority.empty()))
    return option_error("certificate", "empty", "a file if certificate_key or certificate_authority is set");
  if (trust.certificate.empty() && options.role == membership::role::observer)
    trust.certificate = find_local_secrets(options.join).certificate.string();
  if (trust.certificate.empty()) return std::optional<security::credentials>();
  auto read = security::read_credentials(certificate_files_of(trust));
  if (!read) return read.error();
  const bool is_member = options.role == membership::role::member;
  if (keys.empty() && is_member)
    return error{
        code::failed_precondition,
        "a node with a certificate needs the cluster's key as well, which seals its gossip: the option "
        "keyring"};
  if (const auto counts = security::check(*read, static_cast<std::int64_t>(runtime::wall_seconds())); !counts)
    return error{counts.error().code,
                 "nobody takes the certificate " + options.trust.certificate + ": " + counts.error().message};
  const auto& who = read->who;
  if (is_member && options.name.empty()) options.name = who.name;
  if (is_member && options.cluster.empty()) options.cluster = who.cluster;
  const bool is_other = is_member && (who.kind != principal_kind::node || who.name != options.name ||
                                      who.cluster != options.cluster);
  if (is_other)
    return error{code::failed_precondition, "the certificate " + options.trust.certificate + " is that of " +
                                                to_string(who) + ", and this is node '" + options.name +
                                                "' of cluster '" + options.cluster + "'"};
  return std::optional(std::move(*read));
}

result<void> may_listen(const node_options& options, const security::keyring& keys) {
  const auto listening = parse_endpoint(options.listen);
  if (!keys.empty() || options.trust.insecure || (listening && listening->is_loopback())) return {};
  return error{code::failed_precondition,
               "a node that listens on " + options.listen +
                   " needs the cluster's key, or whoever reaches it could read, call and stop what is there: "
                   "`troupe keyring new FILE` makes one for the option keyring (or say --insecure true)"};
}

}  // namespace troupe
