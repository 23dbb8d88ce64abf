#include "membership/keyring_manager.hpp"

#include <utility>

#include "net/security/keyring_file.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership {

namespace {

std::string describe_keys(const security::keyring& keys) {
  std::string text;
  for (const auto& entry : keys.entries())
    text += (text.empty() ? "" : ", ") + to_string(entry.id) + " " +
            (&entry == keys.primary() ? "primary" : std::string(to_string(entry.state)));
  return text;
}

}  // namespace

keyring_manager::keyring_manager(const runtime::node_context& shared, const gossip_options& options)
    : shared_(shared),
      // Only cluster members save the keyring. A node that is just a client of the cluster (an observer) may
      // share the file with a member that updates it.
      path_(options.role == node_role::member ? options.keyring_path : std::string()),
      on_changed_(options.on_keyring_changed),
      encryption_(shared.self, shared.name, shared.cluster, options.keys, options.protocol.max_members,
                  *this) {
  if (options.allow_plaintext) encryption_.allow_plaintext();
  if (options.requires_certificates) encryption_.disable_keyring_exchange();
  encryption_.expire_keys(runtime::wall_seconds());
}

void keyring_manager::log_security_status() const {
  if (encryption_.is_enabled())
    shared_.log->info("connections and gossip are encrypted; keys: {}", describe_keys(encryption_.keys()));
  else if (!shared_.address.is_loopback())
    shared_.log->warn(
        "this node is insecure: any host that can reach {} can read its data, call its services and stop "
        "it; configure a cluster key",
        to_string(shared_.address));
}

void keyring_manager::on_notice(severity notice_severity, const std::string& text) {
  shared_.log->log(notice_severity == severity::error ? spdlog::level::err : spdlog::level::warn, "{}", text);
}

void keyring_manager::on_keyring_changed(const security::keyring& keys) {
  shared_.log->info("keyring changed: {}", describe_keys(keys));
  on_changed_(keys);
  if (keys.primary() == nullptr)
    shared_.log->error(
        "all cluster keys were retired as compromised, so this node is disconnected until you give it a new "
        "key manually");
  if (path_.empty()) return;
  writer_.submit([this, keys] {
    const auto status = security::write_keyring_file(path_, keys);
    if (!status)
      shared_.log->error(
          "{}; the keyring change was not saved, so this node will load its old keys if it restarts",
          status.error().message);
    const std::lock_guard lock(write_error_mutex_);
    write_error_ = status ? std::string() : status.error().message;
  });
}

keyring_manager::report keyring_manager::inspect() const {
  const std::lock_guard lock(write_error_mutex_);
  report snapshot{encryption_.keys().entries(), {}, path_, write_error_};
  if (const auto* primary = encryption_.keys().primary()) snapshot.primary = primary->id;
  for (auto& entry : snapshot.keys) entry.secret.reset();
  return snapshot;
}

}  // namespace troupe::membership
