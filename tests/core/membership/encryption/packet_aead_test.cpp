// Tests for authenticated packet encryption: tamper detection, replay protection and nonce uniqueness.
#include "membership/encryption/packet_aead.hpp"

#include <algorithm>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "core/net/security/keys_fixture.hpp"

using namespace troupe;
using namespace troupe::security;
using troupe::test::key_of;
using troupe::test::keyring_of;
using byte_vector = std::vector<std::byte>;

namespace {

constexpr identity ann{{0xa11}, {100}};
constexpr identity bob{{0xb0b}, {200}};

salt salt_of(std::uint8_t fill) {
  salt filled;
  filled.fill(std::byte{fill});
  return filled;
}

byte_vector bytes_of(const std::string& text) {
  const auto* first = reinterpret_cast<const std::byte*>(text.data());
  return {first, first + text.size()};
}

std::string text_of(const byte_vector& data) {
  return {reinterpret_cast<const char*>(data.data()), data.size()};
}

/// A sender and a receiver that share a keyring. By default, messages are addressed to `bob`.
struct node_pair {
  keyring keys = keyring_of({1});
  packet_aead sender{"cluster", salt_of(7), 8};
  packet_aead receiver{"cluster", salt_of(8), 8};

  byte_vector seal(const std::string& text = "a ping", const identity& addressee = bob) {
    return sender.seal(*keys.primary(), content_type::packet, recipient::for_node(addressee), keys.digest(),
                       bytes_of(text));
  }
  decrypt_status open(const byte_vector& sealed, const identity& self = bob) {
    return receiver.open(sealed, keys, recipient::for_node(self), decrypted);
  }
  opened_message decrypted;
};

std::pair<salt, std::uint64_t> nonce_of(const byte_vector& sealed) {
  salt sender_salt;
  std::copy_n(sealed.begin() + 16, 16, sender_salt.begin());
  std::uint64_t number = 0;
  for (std::size_t i = 0; i < 8; ++i) number |= std::to_integer<std::uint64_t>(sealed[32 + i]) << 8 * i;
  return {sender_salt, number};
}

}  // namespace

TEST_CASE("a sealed message hides its plaintext and has a constant overhead, and its recipient can open it") {
  node_pair nodes;
  const std::string text = "node cart-1 at 10.0.0.7:7000 is alive";
  const auto sealed = nodes.seal(text);
  CHECK(sealed.size() == text.size() + sealed_overhead_bytes);
  CHECK(text_of(sealed).find("cart") == std::string::npos);
  REQUIRE(nodes.open(sealed) == decrypt_status::accepted);
  CHECK(text_of(nodes.decrypted.payload) == text);
  CHECK(nodes.decrypted.type == content_type::packet);
  CHECK(nodes.decrypted.target == target_epoch::current);
  CHECK(nodes.decrypted.used_key == nodes.keys.primary()->id);
  CHECK(nodes.decrypted.keyring_digest == nodes.keys.digest());
  CHECK(nodes.open(nodes.seal("")) == decrypt_status::accepted);
  CHECK(nodes.decrypted.payload.empty());
  CHECK(nodes.open(nodes.seal(std::string(1 << 20, 'x'))) == decrypt_status::accepted);
  CHECK(nodes.decrypted.payload.size() == 1 << 20);
}

TEST_CASE("a message does not open if it is truncated or extended or has any bit flipped") {
  node_pair nodes;
  const auto sealed = nodes.seal();
  for (std::size_t size = 0; size < sealed.size(); ++size) {
    const auto status = nodes.open({sealed.begin(), sealed.begin() + static_cast<std::ptrdiff_t>(size)});
    CAPTURE(size);
    CHECK(status == (size == 0                      ? decrypt_status::plaintext
                     : size < sealed_overhead_bytes ? decrypt_status::malformed
                                                    : decrypt_status::forged));
  }
  for (std::size_t offset = 0; offset < sealed.size(); ++offset)
    for (int bit = 0; bit < 8; ++bit) {
      auto altered = sealed;
      altered[offset] ^= std::byte{1} << bit;
      CAPTURE(offset);
      CAPTURE(bit);
      CHECK(nodes.open(altered) != decrypt_status::accepted);
    }
  auto longer = sealed;
  longer.push_back(std::byte{0});
  CHECK(nodes.open(longer) == decrypt_status::forged);
  // The rejected messages changed no state: the receiver tracks no sender yet, and it still accepts the
  // original message.
  CHECK(nodes.receiver.sender_count() == 0);
  CHECK(nodes.open(sealed) == decrypt_status::accepted);
  CHECK(nodes.receiver.sender_count() == 1);
}

TEST_CASE("messages within the replay window open in any order but only once") {
  node_pair nodes;
  std::vector<byte_vector> sent;
  for (std::uint64_t i = 0; i < replay_window::width + 300; ++i) sent.push_back(nodes.seal());
  random_source random(3);
  std::vector<std::size_t> order(replay_window::width);
  for (std::size_t i = 0; i < order.size(); ++i) order[i] = i;
  std::shuffle(order.begin(), order.end(), random);
  for (const auto i : order) CHECK(nodes.open(sent[i]) == decrypt_status::accepted);
  for (const auto i : order) CHECK(nodes.open(sent[i]) == decrypt_status::replayed);

  node_pair late;
  CHECK(late.open(sent.back()) == decrypt_status::accepted);
  CHECK(late.open(sent[299]) == decrypt_status::replayed);  // Too old for the replay window.
  CHECK(late.open(sent[300]) == decrypt_status::accepted);  // The oldest message in the replay window.
  CHECK(late.open(sent[300]) == decrypt_status::replayed);
  // After a large gap in the sequence numbers, old window state must not mark new messages as replays.
  for (std::uint64_t i = 0; i < 3 * replay_window::width; ++i) (void)late.seal();
  for (int i = 0; i < 2000; ++i) CHECK(late.open(late.seal()) == decrypt_status::accepted);
}

TEST_CASE("a message is bound to one node and epoch in one cluster") {
  node_pair nodes;
  CHECK(nodes.open(nodes.seal("x", ann)) != decrypt_status::accepted);
  CHECK(nodes.open(nodes.seal(), {{0xbad}, bob.epoch}) == decrypt_status::forged);
  CHECK(nodes.open(nodes.seal("x", {bob.node, {201}})) == decrypt_status::misdirected);
  packet_aead foreign("another cluster", salt_of(9), 8);
  CHECK(foreign.open(nodes.seal(), nodes.keys, recipient::for_node(bob), nodes.decrypted) ==
        decrypt_status::forged);
  CHECK(foreign.sender_count() == 0);

  // If a message is replayed after the receiver has restarted, it still decrypts. However, it is marked as
  // addressed to an earlier run of the receiver, which keeps no replay protection state for its sender.
  const auto recorded = nodes.seal();
  const identity restarted{bob.node, {300}};
  for (int i = 0; i < 2; ++i) {
    REQUIRE(nodes.open(recorded, restarted) == decrypt_status::accepted);
    CHECK(nodes.decrypted.target == target_epoch::earlier);
    CHECK(nodes.receiver.sender_count() == 0);
  }
}

TEST_CASE("the status distinguishes an unencrypted message from an unknown version or key") {
  node_pair nodes;
  CHECK(nodes.open(byte_vector(100)) == decrypt_status::plaintext);
  auto sealed = nodes.seal();
  sealed[1] = std::byte{2};
  CHECK(nodes.open(sealed) == decrypt_status::malformed);
  const auto unknown_keys = keyring_of({9});
  const auto foreign =
      nodes.sender.seal(*unknown_keys.primary(), content_type::packet, recipient::for_node(bob), 0, {});
  CHECK(nodes.open(foreign) == decrypt_status::unknown_key);

  // A retired key can still decrypt messages until its secret is erased (the key is forgotten).
  const auto old_key_message = nodes.seal();
  const auto old_id = nodes.keys.primary()->id;
  const auto new_id = *nodes.keys.install(key_of(2));
  REQUIRE(nodes.keys.use(new_id));
  REQUIRE(nodes.keys.retire(old_id, retirement::routine, 1000));
  CHECK(nodes.open(old_key_message) == decrypt_status::accepted);
  CHECK(nodes.decrypted.used_key == old_id);
  CHECK(nodes.open(nodes.seal()) == decrypt_status::accepted);
  CHECK(nodes.decrypted.used_key == new_id);
  REQUIRE(nodes.keys.retire(old_id, retirement::compromised, 1001));
  CHECK(nodes.open(old_key_message) == decrypt_status::forgotten_key);
}

TEST_CASE("a sender keeps its replay window when it changes keys") {
  node_pair nodes;
  const auto first = nodes.seal();
  REQUIRE(nodes.open(first) == decrypt_status::accepted);
  const auto new_id = *nodes.keys.install(key_of(2));
  REQUIRE(nodes.keys.use(new_id));
  REQUIRE(nodes.open(nodes.seal()) == decrypt_status::accepted);
  CHECK(nodes.receiver.sender_count() == 1);
  CHECK(nodes.open(first) == decrypt_status::replayed);
}

TEST_CASE("a response opens only as the response to its own request") {
  node_pair nodes;
  const auto request =
      nodes.sender.seal(*nodes.keys.primary(), content_type::sync, recipient::for_node(bob), 0, {});
  REQUIRE(nodes.open(request) == decrypt_status::accepted);
  const auto request_id = nodes.decrypted.id;
  CHECK(nonce_of(request) == std::pair(request_id.salt, request_id.sequence));
  const auto response = nodes.receiver.seal(*nodes.keys.primary(), content_type::sync,
                                            recipient::for_response_to(request_id), 0, bytes_of("42"));
  const auto open_as = [&](const recipient& addressee) {
    return nodes.sender.open(response, nodes.keys, addressee, nodes.decrypted);
  };
  CHECK(open_as(recipient::for_response_to({request_id.salt, request_id.sequence + 1})) !=
        decrypt_status::accepted);
  CHECK(open_as(recipient::for_response_to({salt_of(1), request_id.sequence})) == decrypt_status::forged);
  CHECK(open_as(recipient::for_node(ann)) != decrypt_status::accepted);
  CHECK(open_as(recipient::for_response_to(request_id)) == decrypt_status::accepted);
  CHECK(text_of(nodes.decrypted.payload) == "42");
}

TEST_CASE("nonces are unique within and across process instances without persistent state") {
  const auto keys = keyring_of({1});
  std::set<std::pair<salt, std::uint64_t>> nonces;
  constexpr int instances = 50, messages = 200;
  for (int instance = 0; instance < instances; ++instance) {
    // Each simulated process generates a random salt at startup, as a real node does.
    packet_aead sender("cluster", generate_salt(), 8);
    for (int i = 0; i < messages; ++i)
      nonces.insert(
          nonce_of(sender.seal(*keys.primary(), content_type::packet, recipient::for_node(bob), 0, {})));
  }
  CHECK(nonces.size() == instances * messages);
  // With different salts, the same plaintext and sequence number give unrelated ciphertexts.
  packet_aead first_sender("cluster", salt_of(1), 8), second_sender("cluster", salt_of(2), 8);
  const auto text = bytes_of(std::string(64, 'x'));
  const auto a = first_sender.seal(*keys.primary(), content_type::packet, recipient::for_node(bob), 0, text);
  const auto b = second_sender.seal(*keys.primary(), content_type::packet, recipient::for_node(bob), 0, text);
  int equal_bytes = 0;
  for (std::size_t i = 40; i < a.size(); ++i) equal_bytes += a[i] == b[i] ? 1 : 0;
  CHECK(equal_bytes < 10);
}

TEST_CASE("a full table of replay windows evicts the least recently seen sender") {
  const auto keys = keyring_of({1});
  packet_aead receiver("cluster", salt_of(0), 4);
  opened_message decrypted;
  std::vector<packet_aead> senders;
  for (std::uint8_t i = 1; i <= 5; ++i) senders.emplace_back("cluster", salt_of(i), 4);
  const auto send_from = [&](std::size_t index) {
    return receiver.open(
        senders[index].seal(*keys.primary(), content_type::packet, recipient::for_node(bob), 0, {}), keys,
        recipient::for_node(bob), decrypted);
  };
  for (const auto index : {0u, 1u, 2u, 3u, 0u}) CHECK(send_from(index) == decrypt_status::accepted);
  const auto recorded =
      senders[0].seal(*keys.primary(), content_type::packet, recipient::for_node(bob), 0, {});
  CHECK(receiver.open(recorded, keys, recipient::for_node(bob), decrypted) == decrypt_status::accepted);
  CHECK(receiver.evicted() == 0);
  CHECK(send_from(4) == decrypt_status::accepted);  // Evicts `senders[1]`, the least recently seen.
  CHECK(receiver.sender_count() == 4);
  CHECK(receiver.evicted() == 1);
  CHECK(receiver.open(recorded, keys, recipient::for_node(bob), decrypted) == decrypt_status::replayed);
}

TEST_CASE("random bytes of any length are rejected without changing state") {
  node_pair nodes;
  random_source random(11);
  const auto genuine = nodes.seal();
  for (int i = 0; i < 20'000; ++i) {
    byte_vector garbage(random.below(200));
    for (auto& byte : garbage) byte = static_cast<std::byte>(random() & 0xff);
    // Half of the inputs start with all or part of a valid header.
    if (i % 2 == 0)
      std::copy_n(genuine.begin(), std::min<std::size_t>(garbage.size(), 1 + random.below(40)),
                  garbage.begin());
    CHECK(nodes.open(garbage) != decrypt_status::accepted);
  }
  CHECK(nodes.receiver.sender_count() == 0);
  CHECK(nodes.open(genuine) == decrypt_status::accepted);
}
