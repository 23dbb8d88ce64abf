// Owns a node's gossip encryption state and performs I/O on its behalf. `security::gossip_encryption`
// implements the key rotation protocol. This class logs keyring changes, and saves
// the keyring to a file on a background thread.
//
// Not thread-safe: only the gossip actor uses it.
#pragma once

#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "base/os/background_writer.hpp"
#include "membership/encryption/gossip_encryption.hpp"
#include "membership/gossip_options.hpp"
#include "runtime/node_context.hpp"

namespace troupe::membership {

class keyring_manager final : private security::gossip_encryption::owner {
 public:
  keyring_manager(const runtime::node_context& shared, const gossip_options& options);

  security::gossip_encryption& encryption() { return encryption_; }
  /// Logs that traffic is encrypted, or warns if the node is unencrypted and listens on a non-loopback
  /// address.
  void log_security_status() const;

  struct report {
    std::vector<security::keyring_entry> keys;  // Key metadata only, without the secret key material.
    std::optional<security::key_id> primary;
    std::string path;         // The keyring file. Empty if the keyring is only in memory.
    std::string write_error;  // The error from the last write. Empty if it succeeded.
  };
  report inspect() const;

 private:
  void on_notice(severity notice_severity, const std::string& text) override;
  void on_keyring_changed(const security::keyring& keys) override;

  const runtime::node_context& shared_;
  std::string path_;  // Empty if the keyring is not saved.
  std::function<void(const security::keyring&)> on_changed_;
  security::gossip_encryption encryption_;
  mutable std::mutex write_error_mutex_;
  std::string write_error_;
  os::background_writer writer_;  // Its thread uses the members above.
};

}  // namespace troupe::membership
