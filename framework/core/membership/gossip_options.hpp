// Configuration of `gossip_actor`: the node's role, its seed nodes and its cluster keys.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include <troupe/options/network.hpp>

#include "base/option_list.hpp"
#include "membership/swim/options.hpp"
#include "membership/swim/replicated_value.hpp"
#include "net/security/keyring.hpp"
#include "net/socket.hpp"

namespace troupe::membership {

struct gossip_options {
  node_role role = node_role::member;
  membership::options protocol;
  std::vector<std::string> seeds;  // Each is "host:port", where the host is an IP address or a DNS name.
  std::string version_label;       // The application's version, which a member advertises. May be empty.
  /// The keys that encrypt gossip. If the keyring is empty, gossip is sent in plaintext.
  security::keyring keys;
  /// If true, a node with keys also accepts plaintext, and sends every packet both encrypted and in
  /// plaintext. This is used in permissive TLS mode.
  bool allow_plaintext = false;
  /// True if every peer must present a certificate. The cluster key alone then cannot change this node's keys
  /// or stop it.
  bool requires_certificates = false;
  /// The file to which the keyring is saved when it changes. If empty, the keyring is not saved.
  std::string keyring_path;
  /// Called on the event loop thread when the keyring changes.
  std::function<void(const security::keyring& updated)> on_keyring_changed = [](const security::keyring&) {};
  /// Resolves "host:port" to addresses. It may block, because it runs on a separate thread that the node does
  /// not wait for at shutdown.
  std::function<result<std::vector<endpoint>>(const std::string& name)> resolve = net::resolve;
  discovery_options discovery;
  std::shared_ptr<replicated_value> value = std::make_shared<replicated_value>();  // not null
};

option_list<discovery_options> discovery_option_list();

}  // namespace troupe::membership
