// How a node takes part in membership.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include <troupe/base/option_list.hpp>
#include <troupe/base/time.hpp>
#include <troupe/membership/discovery_options.hpp>
#include <troupe/membership/swim/options.hpp>

#include "net/socket.hpp"
#include "security/keyring.hpp"

namespace troupe::membership {

struct gossip_options {
  membership::role role = role::member;
  membership::options core;
  std::vector<std::string> seeds;  // "host:port", names too
  /// What gossip is sealed with. Empty: it is not.
  security::keyring keys;
  /// Where there are keys: what leaves goes a second time without a seal, and what has none is taken.
  bool plainly_too = false;
  /// Where the ring is written when it changes. Empty: nowhere.
  std::string keyring;
  /// Who else wants to know of it then, on the event loop.
  std::function<void(const security::keyring& now)> ring_changed = [](const security::keyring&) {};
  /// Gives the addresses behind "host:port". It may block; it is called in a thread of its own, which the
  /// node does not wait for when it ends.
  std::function<result<std::vector<endpoint>>(const std::string& name)> resolve = net::resolve;
  discovery_options periods;
};

}  // namespace troupe::membership
