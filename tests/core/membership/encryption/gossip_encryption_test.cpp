// Tests for gossip encryption on a simulated network. They cover attacks by outsiders, and key rotation while
// nodes are running, stopped or partitioned.
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "core/membership/encryption/simulated_network_fixture.hpp"

using namespace troupe;
using namespace troupe::test;

namespace {

/// Returns a keyring in which key 2 is the primary key and key 1 is retired.
security::keyring rotated_keyring() {
  auto keys = keyring_of({2, 1});
  REQUIRE(keys.retire(key_of(1).id(), security::retirement::routine, today));
  return keys;
}

/// Sends `victim` a keyring that erases keys 1 and 2, and a member list, in every way that the holder of key
/// `fill` can. Returns the number of member lists that `victim` has accepted.
int attack_with_key(peer& victim, std::uint8_t fill) {
  using security::content_type;
  using security::recipient;
  const auto keys = keyring_of({fill});
  security::packet_aead aead(cluster, security::generate_salt(), 1);
  const auto seal = [&](content_type type, const recipient& receiver, const std::string& text) {
    return aead.seal(*keys.primary(), type, receiver, 0, std::as_bytes(std::span(text)));
  };
  const auto erasure = "key " + id_of(1) + " forgotten use=1 at=1\nkey " + id_of(2) +
                       " forgotten use=9 at=1\n" + key_of(7).to_text();
  auto& encryption = *victim.encryption;
  const auto to_victim = recipient::for_node(victim.self);
  int accepted = 0;
  for (const auto type : {content_type::sync, content_type::keyring}) {
    bytes response;
    gossip_encryption::stream_state inbound;
    accepted += encryption.decrypt(inbound, seal(type, to_victim, erasure), response) ? 1 : 0;
    // The attacker responds at an address that the victim dials.
    auto outbound = encryption.make_outbound_stream({{9}, {1}}, address_of(9));
    const auto request = security::message_id_of(encryption.encrypt(outbound, bytes(8)));
    accepted +=
        encryption.decrypt(outbound, seal(type, recipient::for_response_to(request), erasure), response) ? 1
                                                                                                         : 0;
  }
  (void)encryption.decrypt(seal(content_type::keyring, to_victim, std::string(16, 'x') + erasure),
                           address_of(9), {});
  return accepted;
}

}  // namespace

TEST_CASE("membership ignores forged, altered, truncated, replayed, unencrypted and foreign packets") {
  const auto keys = keyring_of({1});
  simulated_network network(3, keys);
  REQUIRE(network.eventually([&] { return network.all_see(3); }));
  network.run(3s);
  while (!network.in_flight.empty()) network.run(1ms);
  auto& victim = *network.peers.at(1);
  const auto before = victim.view();
  const auto recorded = network.recorded;
  const auto attacker_address = *parse_endpoint("10.9.9.9:9");
  const auto check_ignored = [&](const char* label, const bytes& packet) {
    network.receive(victim, packet, attacker_address);
    CHECK_MESSAGE(victim.view() == before, label);
    CHECK_MESSAGE(network.in_flight.empty(), label);
    network.in_flight.clear();
  };

  const bytes* genuine = nullptr;
  for (const auto& datagram : recorded) {
    check_ignored("recorded", datagram.packet);
    if (datagram.to == victim.address) genuine = &datagram.packet;
  }
  REQUIRE(genuine != nullptr);
  CHECK(victim.counter("gossip_replayed") > 0);
  CHECK(victim.counter("gossip_misdirected") + victim.counter("gossip_forged") > 0);
  for (std::size_t size = 0; size < genuine->size(); ++size)
    check_ignored("truncated", {genuine->begin(), genuine->begin() + static_cast<std::ptrdiff_t>(size)});
  for (std::size_t i = 0; i < genuine->size(); ++i) {
    auto altered = *genuine;
    altered[i] ^= std::byte{0x10};
    check_ignored("altered", altered);
  }

  // Send a well-formed update with the wrong key, for the wrong cluster, and without a key.
  membership::packet forged;
  forged.kind = membership::packet_kind::gossip;
  forged.from = network.peers.at(0)->self;
  forged.from_address = network.peers.at(0)->address;
  membership::update dead;
  dead.subject = network.peers.at(2)->self;
  dead.incarnation = 99;
  dead.state = membership::state::dead;
  dead.attributes = membership::make_attributes("n2", address_of(2));
  dead.reporter = forged.from.node;
  forged.updates = {dead};
  const auto encrypt_forged = [&](security::keyring sender_keys, const std::string& cluster_name) {
    peer forger(0, 5000, std::move(sender_keys), network.now, cluster_name);
    return forger.encryption->encrypt(membership::encode(forged, membership::cluster_hash(cluster_name)),
                                      victim.self);
  };
  const auto unknown_keys_before = victim.counter("gossip_unknown_keys");
  check_ignored("another key", encrypt_forged(keyring_of({9}), cluster));
  check_ignored("another cluster", encrypt_forged(keys, "another"));
  check_ignored("no key", encrypt_forged({}, cluster));
  CHECK(victim.counter("gossip_unknown_keys") == 1 + unknown_keys_before);
  CHECK(victim.counter("gossip_plaintext_rejected") > 0);
  // With the right key and cluster, the same update is accepted.
  network.receive(victim, encrypt_forged(keys, cluster), attacker_address);
  CHECK(victim.view() != before);
}

TEST_CASE("a restarted node ignores packets that were recorded before its restart") {
  const auto keys = keyring_of({1});
  simulated_network network(3, keys);
  REQUIRE(network.eventually([&] { return network.all_see(3); }));
  network.run(3s);
  const auto recorded = network.recorded;
  network.stop(0);
  network.stop(1);
  network.stop(2);
  network.in_flight.clear();
  peer restarted(1, 9000, keys, network.now);
  const auto view = [&] {
    const auto text = restarted.view();
    return text.substr(0, text.rfind('\n'));
  };
  const auto before = view();
  for (const auto& datagram : recorded) network.receive(restarted, datagram.packet, datagram.from);
  CHECK(view() == before);
  CHECK(restarted.swim->members().size() == 1);
}

TEST_CASE("key rotation causes neither suspicions nor packets with an unknown key") {
  const auto keys = keyring_of({1});
  simulated_network network(5, keys);
  REQUIRE(network.eventually([&] { return network.all_see(5); }));
  const auto suspicions_before = network.suspicions();
  REQUIRE(network.run_command(0, keys, "install " + key_of(2).to_text()));
  REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "held"); }, 10s));
  CHECK(network.all_report(id_of(1), "primary"));
  REQUIRE(network.run_command(3, keys, "use " + id_of(2)));
  REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "primary"); }, 10s));
  // The old key is no longer primary, but it can still encrypt the command that retires it.
  REQUIRE(network.run_command(4, keys, "retire " + id_of(1)));
  REQUIRE(network.eventually([&] { return network.all_report(id_of(1), "retired"); }, 10s));
  network.run(10s);
  CHECK(network.suspicions() == suspicions_before);
  CHECK(network.counter_sum("gossip_unknown_keys") == 0);
  CHECK(network.all_see(5));

  // Rotate twice more with 10% packet loss.
  network.loss = .1;
  auto operator_keys = keyring_of({2});
  for (const auto next : {std::uint8_t{3}, std::uint8_t{4}}) {
    REQUIRE(network.run_command(1, operator_keys, "install " + key_of(next).to_text()));
    REQUIRE(network.eventually([&] { return network.all_report(id_of(next), "held"); }, 20s));
    REQUIRE(network.run_command(2, operator_keys, "use " + id_of(next)));
    REQUIRE(network.eventually([&] { return network.all_report(id_of(next), "primary"); }, 20s));
    operator_keys = keyring_of({next});
  }
  network.loss = 0;
  REQUIRE(network.eventually([&] { return network.all_see(5); }));
  CHECK(network.counter_sum("gossip_unknown_keys") == 0);
}

TEST_CASE("a keyring command is accepted only if it is encrypted with a held key") {
  const auto keys = keyring_of({1});
  simulated_network network(2, keys);
  REQUIRE(network.eventually([&] { return network.all_see(2); }));
  const auto run_command = [&](const security::keyring& command_keys, const std::string& command) {
    const auto status = network.run_command(0, command_keys, command);
    return status ? code::ok : status.error().code;
  };
  CHECK(run_command(keyring_of({9}), "install " + key_of(2).to_text()) == code::unauthenticated);
  CHECK(run_command(keys, "install") == code::invalid_argument);
  CHECK(run_command(keys, "install " + key_of(2).to_text() + " now") == code::invalid_argument);
  CHECK(run_command(keys, "use " + id_of(7)) == code::not_found);
  CHECK(run_command(keys, "use x") == code::invalid_argument);
  CHECK(run_command(keys, "retire " + id_of(1)) == code::failed_precondition);
  CHECK(network.peers.at(0)->encryption->keys().entries().size() == 1);
  REQUIRE(run_command(keys, "install " + key_of(2).to_text()) == code::ok);
  REQUIRE(run_command(keys, "use " + id_of(2)) == code::ok);
  REQUIRE(run_command(keys, "retire " + id_of(1)) == code::ok);
  CHECK(run_command(keys, "install " + key_of(3).to_text()) == code::unauthenticated);

  // A command works only on the node that it was encrypted for, and only once.
  security::packet_aead aead(cluster, security::generate_salt(), 1);
  const std::string command = "install " + key_of(4).to_text();
  const auto command_keys = keyring_of({2});
  auto& target = *network.peers.at(0);
  const auto encrypted = aead.seal(*command_keys.primary(), security::content_type::command,
                                   security::recipient::for_node(target.self), 0,
                                   {reinterpret_cast<const std::byte*>(command.data()), command.size()});
  CHECK_FALSE(network.peers.at(1)->encryption->run_command(encrypted, today));
  CHECK(target.encryption->run_command(encrypted, today));
  const auto replayed = target.encryption->run_command(encrypted, today);
  REQUIRE_FALSE(replayed);
  CHECK(replayed.error().message.find("the message is a replay") != std::string::npos);
  peer keyless(7, 1, {}, network.now);
  CHECK(keyless.encryption->run_command(encrypted, today).error().code == code::failed_precondition);
}

TEST_CASE("a node that was down during a key rotation rejoins automatically") {
  const auto keys = keyring_of({1});
  for (const bool has_new_key : {false, true}) {
    CAPTURE(has_new_key);
    simulated_network network(3, keys);
    REQUIRE(network.eventually([&] { return network.all_see(3); }));
    if (has_new_key) {
      REQUIRE(network.run_command(0, keys, "install " + key_of(2).to_text()));
      REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "held"); }));
    }
    network.stop(2);
    network.run(10s);
    if (!has_new_key) REQUIRE(network.run_command(0, keys, "install " + key_of(2).to_text()));
    REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "held"); }));
    REQUIRE(network.run_command(0, keys, "use " + id_of(2)));
    REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "primary"); }));
    REQUIRE(network.run_command(0, keyring_of({2}), "retire " + id_of(1)));
    REQUIRE(network.eventually([&] { return network.all_report(id_of(1), "retired"); }));
    network.start(2, has_new_key ? keyring_of({1, 2}) : keys);
    CHECK(network.eventually([&] { return network.all_see(3) && network.all_report(id_of(2), "primary"); },
                             5s));
    CHECK(network.counter_sum("gossip_retired_key_messages") > 0);
  }
}

TEST_CASE("a node that has only a compromised key cannot rejoin until it is given the new key") {
  const auto keys = keyring_of({1});
  simulated_network network(3, keys);
  REQUIRE(network.eventually([&] { return network.all_see(3); }));
  network.stop(2);
  network.run(10s);
  REQUIRE(network.run_command(0, keys, "install " + key_of(2).to_text()));
  REQUIRE(network.eventually([&] { return network.all_report(id_of(2), "held"); }));
  REQUIRE(network.run_command(0, keys, "use " + id_of(2)));
  REQUIRE(network.run_command(0, keyring_of({2}), "retire " + id_of(1) + " compromised"));
  REQUIRE(network.eventually([&] { return network.all_report(id_of(1), "forgotten"); }));
  network.start(2, keys);
  network.run(20s);
  CHECK_FALSE(network.peers.at(2)->swim->has_joined());
  CHECK(network.counter_sum("gossip_forgotten_keys") > 0);
  network.stop(2);
  network.start(2, keyring_of({2}));
  CHECK(network.eventually([&] { return network.all_see(3) && network.all_report(id_of(1), "forgotten"); },
                           5s));
  // A node whose primary key is the compromised one, but which also has the new key, rejoins by trying each
  // of its keys.
  network.stop(2);
  network.run(5s);
  network.start(2, keyring_of({1, 2}));
  CHECK(network.eventually([&] { return network.all_see(3) && network.all_report(id_of(1), "forgotten"); },
                           10s));
}

TEST_CASE("a partition heals after both sides have rotated keys independently") {
  const auto keys = keyring_of({1});
  simulated_network network(4, keys);
  REQUIRE(network.eventually([&] { return network.all_see(4); }));
  const auto is_in_first_half = [](const endpoint& address) {
    return address == address_of(0) || address == address_of(1);
  };
  network.is_partitioned = [&](const endpoint& a, const endpoint& b) {
    return is_in_first_half(a) != is_in_first_half(b);
  };
  network.run(30s);
  CHECK(network.all_see(2));
  for (const auto& [node, next] : {std::pair<std::size_t, std::uint8_t>{0, 2}, {2, 3}}) {
    REQUIRE(network.run_command(node, keys, "install " + key_of(next).to_text()));
    network.run(3s);
    REQUIRE(network.run_command(node, keys, "use " + id_of(next)));
    network.run(3s);
    REQUIRE(network.run_command(node, keyring_of({next}), "retire " + id_of(1)));
    network.run(3s);
  }
  network.is_partitioned = [](auto&, auto&) { return false; };
  const auto healed_at = network.now;
  CHECK(network.eventually([&] { return network.all_see(4); }, 60s));
  CHECK(network.now - healed_at < 5s);
  CHECK(network.eventually([&] { return network.all_report(id_of(1), "retired"); }, 5s));
  const auto primary_id = network.peers.at(0)->encryption->keys().primary()->id;
  for (const auto& [number, member] : network.peers)
    CHECK(member->encryption->keys().primary()->id == primary_id);
}

TEST_CASE("a retired key changes neither the keyring nor the member list") {
  peer victim(0, 1, rotated_keyring(), {});
  CHECK(attack_with_key(victim, 1) == 0);
  CHECK(victim.encryption->keys() == rotated_keyring());
  // Without certificates, the current key can do both.
  CHECK(attack_with_key(victim, 2) == 2);
  CHECK(victim.encryption->keys() != rotated_keyring());
}

TEST_CASE("a stream that is open when its key is retired gets the new keyring and ends") {
  simulated_network network(1, keyring_of({1}));
  auto& member = *network.peers.at(0)->encryption;
  const peer client(5, 1, keyring_of({1}), {});
  auto outbound = client.encryption->make_outbound_stream(network.peers.at(0)->self, address_of(0));
  gossip_encryption::stream_state inbound;
  bytes final_message, unused;
  REQUIRE(member.decrypt(inbound, client.encryption->encrypt(outbound, bytes(8)), final_message));
  REQUIRE(client.encryption->decrypt(outbound, member.encrypt(inbound, bytes(8)), unused));
  for (const auto& command : {"install " + key_of(2).to_text(), "use " + id_of(2), "retire " + id_of(1)})
    REQUIRE(network.run_command(0, keyring_of({1}), command));
  CHECK_FALSE(member.decrypt(inbound, client.encryption->encrypt(outbound, bytes(8)), final_message));
  CHECK_FALSE(client.encryption->decrypt(outbound, final_message, unused));
  CHECK(client.encryption->finish_stream(outbound));
  CHECK(client.encryption->keys() == member.keys());
}

TEST_CASE("with certificates, no cluster key can change or fetch a keyring") {
  peer victim(0, 1, rotated_keyring(), {});
  victim.encryption->disable_keyring_exchange();
  (void)attack_with_key(victim, 1);
  (void)attack_with_key(victim, 2);
  CHECK(victim.encryption->keys() == rotated_keyring());
  CHECK(victim.encryption->take_outgoing().empty());
}

TEST_CASE(
    "with certificates, a rotation reaches only the nodes that get the commands and revokes all others") {
  const auto keys = keyring_of({1});
  simulated_network network(4, keys, simulated_network::trust::certificates);
  REQUIRE(network.eventually([&] { return network.all_see(4); }));
  for (const auto& command : {"install " + key_of(2).to_text(), "use " + id_of(2), "retire " + id_of(1)})
    for (std::size_t node = 0; node < 3; ++node) {
      REQUIRE(network.run_command(node, keys, command));
      network.run(200ms);
    }
  network.run(30s);
  CHECK(network.peers.at(3)->encryption->keys() == keys);
  CHECK(network.peers.at(0)->swim->members().live_count() == 3);
  network.start(3, keys);
  network.run(10s);
  CHECK_FALSE(network.peers.at(3)->swim->has_joined());
  CHECK(network.counter_sum("keyring_updates_sent") == 0);
  network.start(3, network.peers.at(0)->encryption->keys());
  CHECK(network.eventually([&] { return network.all_see(4); }, 5s));
}
