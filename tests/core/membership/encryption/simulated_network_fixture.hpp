// A simulated cluster with encrypted gossip. It runs the real `membership::swim` and `gossip_encryption` in
// virtual time, over an in-memory network with configurable packet loss and partitions.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/net/security/keys_fixture.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "membership/encryption/gossip_encryption.hpp"
#include "membership/swim/swim.hpp"

namespace troupe::test {

using bytes = std::vector<std::byte>;
using security::gossip_encryption;

inline const std::string cluster = "sealed";

inline endpoint address_of(std::size_t node) {
  return *parse_endpoint("10.0.0." + std::to_string(node + 1) + ":7000");
}

struct peer {
  peer(std::size_t number, std::uint64_t epoch_value, security::keyring keys, time_point now,
       std::string cluster_id = cluster)
      : self{{number + 1}, {epoch_value}}, address(address_of(number)), cluster_name(std::move(cluster_id)) {
    const auto options = membership::options::local();
    const auto name = "n" + std::to_string(number);
    encryption = std::make_unique<gossip_encryption>(self, name, cluster_name, std::move(keys),
                                                     options.max_members, listener);
    swim = std::make_unique<membership::swim>(options, self, name, address, number + 1, now);
  }

  /// Returns this node's membership view and protocol counters as a string, for comparisons.
  std::string view() const {
    std::ostringstream text;
    std::set<std::string> lines;
    swim->for_each([&](const membership::member& member) {
      std::ostringstream line;
      line << member.id.node.value << "/" << member.id.epoch.value << " " << member.incarnation << " "
           << to_string(member.state) << " " << to_string(member.mode) << " " << member.name << " "
           << to_string(member.address) << " " << member.registration.version << " "
           << member.state_since.time_since_epoch().count();
      lines.insert(line.str());
    });
    for (const auto& line : lines) text << line << "\n";
    const auto stats = swim->stats();
    text << stats.pings << " " << stats.acks << " " << stats.suspicions << " " << stats.refutations;
    return text.str();
  }

  std::uint64_t counter(const std::string& name) const {
    metric_list counts;
    encryption->append_counters(counts);
    for (const auto& row : counts)
      if (row.name == name) return static_cast<std::uint64_t>(row.value);
    FAIL("unknown counter " << name);
    return 0;
  }

  /// Ignores the log messages and keyring changes that `gossip_encryption` reports.
  struct null_owner : gossip_encryption::owner {
    void on_notice(severity, const std::string&) override {}
    void on_keyring_changed(const security::keyring&) override {}
  };

  identity self;
  endpoint address;
  std::string cluster_name;
  null_owner listener;
  std::unique_ptr<gossip_encryption> encryption;
  std::unique_ptr<membership::swim> swim;
  membership::actions actions;
};

/// A set of peers on a network with a latency of 1 ms. All other peers join through peer 0.
class simulated_network {
 public:
  enum class trust : bool { cluster_key, certificates };
  simulated_network(std::size_t count, const security::keyring& keys, trust mode = trust::cluster_key)
      : exchanges_keyrings_(mode == trust::cluster_key) {
    for (std::size_t i = 0; i < count; ++i) start(i, keys);
  }

  void start(std::size_t number, const security::keyring& keys) {
    peers[number] = std::make_unique<peer>(number, ++last_epoch_, keys, now);
    auto& added = *peers[number];
    if (!exchanges_keyrings_) added.encryption->disable_keyring_exchange();
    if (number != 0) added.swim->join({address_of(0)}, now, added.actions);
    added.swim->set_mode(membership::mode::ready, now, added.actions);
    flush_actions(added);
  }
  void stop(std::size_t number) { peers.erase(number); }

  void run(duration time) {
    const auto until = now + time;
    for (;;) {
      auto next = in_flight.empty() ? never : in_flight.front().due;
      for (const auto& [number, member] : peers) next = std::min(next, member->swim->next_deadline());
      if (next > until) break;
      now = std::max(now, next);
      deliver();
      for (const auto& [number, member] : peers)
        if (member->swim->next_deadline() <= now) {
          member->swim->tick(now, member->actions);
          flush_actions(*member);
        }
    }
    now = until;
  }
  /// Runs the simulation until `condition` is true. Returns false if it is still false after `limit`.
  bool eventually(const std::function<bool()>& condition, duration limit = 60s) {
    for (const auto deadline = now + limit; now < deadline; run(100ms))
      if (condition()) return true;
    return condition();
  }

  bool all_see(std::size_t count) const {
    return std::all_of(peers.begin(), peers.end(), [&](const auto& entry) {
      std::size_t alive = 0;
      entry.second->swim->for_each(
          [&](const auto& member) { alive += member.state == membership::state::alive ? 1 : 0; });
      return alive == count;
    });
  }
  bool all_report(const std::string& id, const std::string& expected_state) const {
    return std::all_of(peers.begin(), peers.end(), [&](const auto& entry) {
      const auto& keys = entry.second->encryption->keys();
      const auto& entries = keys.entries();
      return std::any_of(entries.begin(), entries.end(), [&](const auto& key) {
        return to_string(key.id) == id &&
               (expected_state == "primary" ? &key == keys.primary()
                                            : to_string(key.state) == expected_state);
      });
    });
  }
  std::uint64_t counter_sum(const std::string& name) const {
    std::uint64_t total = 0;
    for (const auto& [number, member] : peers) total += member->counter(name);
    return total;
  }
  std::uint64_t suspicions() const {
    std::uint64_t total = 0;
    for (const auto& [number, member] : peers) total += member->swim->stats().suspicions;
    return total;
  }

  /// Processes an incoming packet in the same steps as the real gossip actor.
  void receive(peer& receiver, const bytes& packet, const endpoint& from) {
    auto decrypted = receiver.encryption->decrypt(packet, from, now);
    if (decrypted) {
      auto decoded =
          membership::decode_packet(decrypted->packet, membership::cluster_hash(receiver.cluster_name));
      if (!decoded) return;
      const bool used_retired_key =
          receiver.encryption->reconcile_keyring(*decrypted, decoded->from, from, now);
      const bool is_for_earlier_epoch = decrypted->target == security::target_epoch::earlier;
      if (is_for_earlier_epoch) decoded->updates.clear();
      if (!used_retired_key && (!is_for_earlier_epoch || decoded->kind == membership::packet_kind::ping))
        receiver.swim->receive(*decoded, from, now, receiver.actions);
    }
    if (const auto unknown_sender = receiver.encryption->take_unknown_key_sender()) {
      const auto& members = receiver.swim->members();
      if (std::any_of(members.begin(), members.end(),
                      [&](const auto& entry) { return entry.attributes->address == *unknown_sender; }))
        receiver.actions.syncs.push_back(*unknown_sender);
    }
    flush_actions(receiver);
  }

  /// Encrypts a keyring command, as `troupe keyring` does, and runs it on peer `number`.
  result<std::string> run_command(std::size_t number, const security::keyring& keys,
                                  const std::string& text) {
    security::packet_aead aead(cluster, security::generate_salt(), 1);
    const auto* const first = reinterpret_cast<const std::byte*>(text.data());
    auto& target = *peers.at(number);
    return target.encryption->run_command(
        aead.seal(*keys.primary(), security::content_type::command,
                  security::recipient::for_node(target.self), keys.digest(), {first, text.size()}),
        today);
  }

  struct datagram {
    time_point due;
    endpoint from, to;
    bytes packet;
  };
  std::map<std::size_t, std::unique_ptr<peer>> peers;
  std::deque<datagram> in_flight;
  std::vector<datagram> recorded;
  std::function<bool(const endpoint&, const endpoint&)> is_partitioned = [](auto&, auto&) { return false; };
  double loss = 0;
  time_point now{1s};

 private:
  peer* find_peer(const endpoint& address) {
    for (const auto& [number, member] : peers)
      if (member->address == address) return member.get();
    return nullptr;
  }

  void deliver() {
    while (!in_flight.empty() && in_flight.front().due <= now) {
      const auto next = std::move(in_flight.front());
      in_flight.pop_front();
      if (auto* const receiver = find_peer(next.to)) receive(*receiver, next.packet, next.from);
    }
  }

  void send(peer& from, const endpoint& to, bytes packet) {
    if (packet.empty()) return;
    datagram outgoing{now + 1ms, from.address, to, std::move(packet)};
    recorded.push_back(outgoing);
    if (!is_partitioned(outgoing.from, outgoing.to) && random_.uniform() >= loss)
      in_flight.push_back(std::move(outgoing));
  }

  void flush_actions(peer& sender) {
    while (!sender.actions.packets.empty() || !sender.actions.syncs.empty()) {
      const auto pending = std::exchange(sender.actions, {});
      for (const auto& outgoing : pending.packets) {
        CHECK(outgoing.payload.receiver.node);
        send(sender, outgoing.destination,
             sender.encryption->encrypt(
                 membership::encode(outgoing.payload, membership::cluster_hash(cluster)),
                 outgoing.payload.receiver));
      }
      for (const auto& address : pending.syncs) sync(sender, address);
    }
    sender.actions.clear();
    for (auto& update : sender.encryption->take_outgoing())
      send(sender, update.destination, std::move(update.packet));
  }

  /// Runs a complete push-pull sync over encrypted streams, without advancing time.
  void sync(peer& initiator, const endpoint& address) {
    auto* const responder = find_peer(address);
    if (responder == nullptr || is_partitioned(initiator.address, address))
      return initiator.swim->sync_failed();
    membership::sync_message opening;
    auto initiator_session = initiator.swim->begin_sync(address, opening);
    auto responder_session = responder->swim->serve_sync();
    auto outbound = initiator.encryption->make_outbound_stream(responder->self, address);
    gossip_encryption::stream_state inbound;
    const auto encrypt_sync = [](peer& self, gossip_encryption::stream_state& stream,
                                 const membership::sync_message& message) {
      return self.encryption->encrypt(stream, membership::encode(message, membership::cluster_hash(cluster)));
    };
    /// Handles one message of a state exchange (sync) and returns the encrypted response. The response is
    /// empty if the exchange is over.
    const auto handle_sync = [&](peer& self, gossip_encryption::stream_state& stream,
                                 membership::sync_session& session, const bytes& message,
                                 bytes& final_message) -> bytes {
      const auto decrypted = self.encryption->decrypt(stream, message, final_message);
      if (!decrypted) return {};
      const auto decoded = membership::decode_sync(*decrypted, membership::cluster_hash(cluster));
      REQUIRE_MESSAGE(decoded, decoded.error().message);
      const auto response = self.swim->receive_sync(session, *decoded, now, self.actions);
      return response && *response ? encrypt_sync(self, stream, **response) : bytes{};
    };
    bytes message = encrypt_sync(initiator, outbound, opening), final_message;
    while (!message.empty()) {
      message = handle_sync(*responder, inbound, responder_session, message, final_message);
      if (!final_message.empty()) message = std::exchange(final_message, {});
      if (!message.empty())
        message = handle_sync(initiator, outbound, initiator_session, message, final_message);
    }
    const bool should_retry = initiator.encryption->finish_stream(outbound);
    initiator.swim->end_sync(initiator_session);
    responder->swim->end_sync(responder_session);
    flush_actions(*responder);
    if (should_retry) sync(initiator, address);
  }

  bool exchanges_keyrings_;
  random_source random_{7};
  std::uint64_t last_epoch_ = 1000;
};

}  // namespace troupe::test
