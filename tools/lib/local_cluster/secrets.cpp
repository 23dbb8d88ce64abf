#include "secrets.hpp"

#include <ctime>
#include <string_view>

#include <troupe/base/principal.hpp>

#include "node/keyring_loader.hpp"
#include "security/certificate_authority.hpp"
#include "security/keyring_file.hpp"
#include "security/private_file.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;

constexpr duration lasting = std::chrono::hours(24 * 365);

fs::path keys_folder(const fs::path& state) { return state / "keys"; }
fs::path ports_folder(const fs::path& state) { return keyring_by_port(state, 0).parent_path(); }
fs::path certificates_folder(const fs::path& state) { return operator_certificate(state).parent_path(); }
fs::path authority_file(const fs::path& state) { return certificates_folder(state) / "authority.pem"; }
fs::path file_for(const fs::path& state, const std::string& node) { return keys_folder(state) / node; }

fs::path tokens_file(const fs::path& state) { return keys_folder(state) / ".tokens"; }
constexpr std::string_view token_owner = "operator:troupe ";

std::string if_there(const fs::path& file) {
  std::error_code ignored;
  return fs::exists(file, ignored) ? file.string() : std::string();
}

result<void> make_private_folder(const fs::path& which) {
  std::error_code failure;
  fs::create_directory(which, failure);
  fs::permissions(which, fs::perms::owner_all, failure);
  if (failure) return error{code::unavailable, "cannot make " + which.string() + ": " + failure.message()};
  return {};
}

result<void> issue(const fs::path& state, const principal& who, const fs::path& to) {
  auto authority = security::read_private_file("the authority", authority_file(state).string());
  if (!authority) return authority.error();
  auto made = security::issue(*authority, who, lasting, std::time(nullptr));
  security::wipe(*authority);
  if (!made) return made.error();
  auto written = security::write_private_file("the certificate", to.string(), *made);
  security::wipe(*made);
  return written;
}

result<void> make_certificates(const fs::path& state, const std::string& cluster) {
  if (auto made = make_private_folder(certificates_folder(state)); !made) return made;
  auto authority = security::make_authority(cluster, lasting, std::time(nullptr));
  auto written = security::write_private_file("the authority", authority_file(state).string(), authority);
  security::wipe(authority);
  if (!written) return written;
  return issue(state, {cluster, std::string(principal_kind::human_operator), "troupe"},
               operator_certificate(state));
}

/// A node that never ran gets a copy of another one's.
result<void> share_keys(const fs::path& state, const cluster_state& all, const std::string& node) {
  const auto own = file_for(state, node);
  std::error_code ignored;
  for (const auto& other : all.nodes) {
    if (fs::exists(own, ignored)) break;
    if (const auto keys = security::read_ring_file(file_for(state, other.name).string()))
      if (auto copied = security::write_ring_file(own.string(), *keys); !copied) return copied;
  }
  return {};
}

}  // namespace

result<void> make_secrets(const fs::path& folder, const cluster_file& what, const std::string& first_node) {
  if (what.insecure) return {};
  if (auto made = make_private_folder(keys_folder(folder)); !made) return made;
  security::keyring keys;
  if (const auto made = keys.install(security::key::generate()); !made) return made.error();
  const auto token = std::string(token_owner) + security::key::generate().to_text() + "\n";
  if (auto done = security::write_private_file("the tokens", tokens_file(folder).string(), token); !done)
    return done;
  const auto written = security::write_ring_file(file_for(folder, first_node).string(), keys);
  return written && what.certificates ? make_certificates(folder, what.name) : written;
}

void remove_secrets(const fs::path& folder) {
  std::error_code ignored;
  for (const auto& each : {keys_folder(folder), ports_folder(folder), certificates_folder(folder)})
    fs::remove_all(each, ignored);
}

result<std::vector<option_setting>> secrets_for(const fs::path& folder, const cluster_state& all,
                                                const node_record& node) {
  std::vector<option_setting> options;
  std::error_code ignored;
  if (!fs::exists(keys_folder(folder), ignored)) return options;
  if (const auto shared = share_keys(folder, all, node.name); !shared) return shared.error();
  const auto own = file_for(folder, node.name);
  options = {{"keyring", own.string()}};
  // For programs that nobody starts but a person, in this folder.
  const auto link = keyring_by_port(folder, node.port);
  fs::create_directory(link.parent_path(), ignored);
  fs::remove(link, ignored);
  fs::create_symlink(own, link, ignored);
  if (!fs::exists(authority_file(folder), ignored)) return options;
  const auto shown = certificates_folder(folder) / (node.name + ".pem");
  const principal who{all.cluster, std::string(principal_kind::node), node.name};
  if (const auto issued = issue(folder, who, shown); !issued) return issued.error();
  options.push_back({"certificate", shown.string()});
  return options;
}

std::string keyring_of(const fs::path& folder, const std::string& node) {
  return if_there(file_for(folder, node));
}

std::string tokens_in(const fs::path& folder) { return if_there(tokens_file(folder)); }

std::string operator_token(const fs::path& folder) {
  const auto text = security::read_private_file("the tokens", tokens_file(folder).string());
  if (!text || !text->starts_with(token_owner)) return {};
  return text->substr(token_owner.size(), text->find('\n') - token_owner.size());
}

std::string certificate_in(const fs::path& folder) { return if_there(operator_certificate(folder)); }

}  // namespace troupe::local
