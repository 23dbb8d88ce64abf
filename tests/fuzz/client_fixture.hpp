// A harness that sends a client's messages to a member, and checks after each that the member's list,
// policies and keyring have not changed. The client has a client or operator certificate. It also has the
// member's current and retired cluster keys, and may encrypt a message with either.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "gossip_fixture.hpp"
#include "membership/inbound_streams.hpp"
#include "traffic_policy/policy_store.hpp"

namespace troupe::fuzz {

class client_harness final : security::gossip_encryption::owner {
 public:
  /// The member lists the nodes 1 to 4, and has never heard of the other nodes up to this number.
  static constexpr std::uint8_t last_node = 16;

  client_harness() {
    announce(core_, 4);
    announce(control_, 4);
  }

  /// Delivers `payload`. The bits of `flags` select the connection (0 and 1), the encryption (2 to 4),
  /// whether the connection closes afterwards (5), and whether a second passes (6).
  void receive(std::uint16_t flags, std::span<const std::byte> payload) {
    const std::uint64_t stream = flags & 3u;
    const principal client{"fuzz", stream == 0 ? "operator" : "client", "node-2"};
    std::vector<std::byte> message(payload.begin(), payload.end());
    if ((flags & 4) != 0)
      message = aead_.seal(keys_.entries().at(flags >> 3 & 1u),
                           (flags & 16) != 0 ? security::content_type::keyring : security::content_type::sync,
                           security::recipient::for_node(self_), 0, payload);
    membership::actions actions;
    streams_.on_message(
        stream, client, message, [this](const auto& response, const auto&) { check_response(response); },
        now_, actions);
    if ((flags & 64) != 0) now_ += std::chrono::seconds(1);
    streams_.flush(true, now_);
    if ((flags & 32) != 0) streams_.on_closed(stream);
    expect(actions.empty(), "a client causes no packet, connection or event");
    expect(encryption_.keys() == keys_, "a client cannot change the keyring");
    expect(core_.value().digest() == 0, "a client cannot add a traffic policy");
    expect_same_list();
  }

  /// Checks that new nodes can still join, which a forged tombstone would prevent.
  void finish() {
    announce(core_, last_node);
    announce(control_, last_node);
    expect_same_list();
  }

  std::size_t list_count = 0;  // the number of full lists that the client has received

 private:
  static security::keyring make_keys() {
    security::keyring keys;
    const security::key old_key(std::array<std::uint8_t, security::key::bytes>{1});
    expect(keys.install(security::key(std::array<std::uint8_t, security::key::bytes>{2})) &&
               keys.install(old_key) && keys.retire(old_key.id(), security::retirement::routine, 1),
           "the keys can be installed");
    return keys;
  }

  void announce(membership::swim& receiver, std::uint8_t last) const {
    membership::packet gossip{.from = {{2}, {10}}, .from_address = address_of(2)};
    for (std::uint8_t node = 2; node <= last; ++node)
      gossip.updates.push_back(
          {.subject = {{node}, {10}},
           .attributes = membership::make_attributes("node-" + std::to_string(node), address_of(node))});
    membership::actions ignored;
    receiver.receive(gossip, gossip.from_address, now_, ignored);
  }

  void expect_same_list() const {
    expect(core_.members().size() == control_.members().size(), "a client cannot add or block members");
    for (const auto& listed : control_.members())
      expect(core_.update_of(listed.id.node) == control_.update_of(listed.id.node),
             "a client cannot change a member");
    const auto stats = core_.stats();
    expect(stats.sync_bytes + stats.syncs + stats.rejected_syncs + stats.malformed_syncs == 0,
           "a client's messages never reach the state machine");
  }

  void check_response(const std::vector<std::byte>& response) {
    if (response.empty()) return;
    using membership::sync_kind;
    const auto message = membership::decode_sync(response, cluster_id());
    expect(message && (message->kind == sync_kind::list || message->kind == sync_kind::changes),
           "a client receives only the member list");
    list_count += message->kind == sync_kind::list ? 1u : 0u;
  }

  void on_notice(severity, const std::string&) override {}
  void on_keyring_changed(const security::keyring&) override { expect(false, "the keyring is never saved"); }

  const identity self_{{1}, {10}};
  time_point now_{};
  const security::keyring keys_ = make_keys();
  security::packet_aead aead_{"fuzz", security::generate_salt(), 1};
  security::gossip_encryption encryption_{self_, "node-1", "fuzz", keys_, last_node, *this};
  membership::swim core_{{}, self_, "node-1", address_of(1), 42, now_, std::make_shared<policy_store>()};
  membership::swim control_{{}, self_, "node-1", address_of(1), 42, now_};  // has no client
  membership::inbound_streams streams_{core_, encryption_, cluster_id()};
};

}  // namespace troupe::fuzz
