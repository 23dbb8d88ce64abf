// Tests that this version understands the gossip messages and the keyring that each version has recorded, and
// derives the same encryption keys from that keyring.
#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sys/socket.h>
#include <unistd.h>

#include "compatibility/recorded_messages.hpp"
#include "core/net/security/keys_fixture.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "membership/encryption/packet_aead.hpp"
#include "net/socket.hpp"
#include "net/tcp_transport_socket.hpp"
#include "net/tls_transport_socket.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "traffic_policy/policy_store.hpp"

namespace compatibility::gossip {

namespace {

using namespace troupe;
using membership::packet_kind;
using membership::sync_kind;

constexpr method_id cart_method{0x940fe95dde5828b9, 3};
constexpr std::pair<const char*, packet_kind> packet_kinds[] = {{"ping", packet_kind::ping},
                                                                {"ping_request", packet_kind::ping_request},
                                                                {"ack", packet_kind::ack},
                                                                {"nack", packet_kind::nack},
                                                                {"gossip", packet_kind::gossip}};
constexpr std::pair<const char*, sync_kind> sync_kinds[] = {
    {"open", sync_kind::open},     {"turn", sync_kind::turn},       {"busy", sync_kind::busy},
    {"ping", sync_kind::ping},     {"pong", sync_kind::pong},       {"subscribe", sync_kind::subscribe},
    {"list", sync_kind::list},     {"changes", sync_kind::changes}, {"unreachable", sync_kind::unreachable},
    {"policies", sync_kind::value}};

std::uint64_t cluster_id() { return membership::cluster_hash(cluster_name); }

membership::update sample_update() {
  const membership::service_entry service{.name = "shop.Cart",
                                          .interface_id = cart_method.interface_id,
                                          .weight = 50,
                                          .methods = method_set::from_keys({method_set::key_of(cart_method)}),
                                          .stuck = true,
                                          .readiness = ready_state::not_ready,
                                          .serving_since = 0x5eed};
  return {.subject = identity_of("cart-2"),
          .incarnation = 2,
          .state = member_state::suspect,
          .mode = member_mode::draining,
          .reporter_health = 3,
          .reporter = identity_of("web-1").node,
          .attributes = membership::make_attributes("cart-2", *parse_endpoint("[fd00::2]:7002")),
          .registration_version = 4,
          .registration = std::make_shared<membership::registration>(
              membership::registration{4, "eu/a", {service}, "v2"})};
}

membership::packet sample_packet(packet_kind kind) {
  membership::packet packet;
  packet.kind = kind;
  packet.from = identity_of("web-1");
  packet.from_address = *parse_endpoint("10.0.0.1:7000");
  packet.sequence = 77;
  packet.target = identity_of("cart-1");
  packet.target_address = *parse_endpoint("10.0.0.2:7001");
  packet.digest = membership::member_hash({identity_of("cart-2"), 2, 4});
  if (kind == packet_kind::gossip) packet.updates = {sample_update()};
  return packet;
}

/// One kind has all the fields of a state exchange, and another those of a policy exchange.
membership::sync_message sample_sync(sync_kind kind) {
  membership::sync_message message;
  message.kind = kind;
  message.from = identity_of("web-1");
  if (kind == sync_kind::turn) {
    const membership::sync_digest member{identity_of("cart-2"), 2, 4, member_state::suspect};
    message.target = identity_of("cart-1");
    message.log2_buckets = 6;
    message.member_count = 3;
    message.digest = membership::member_hash(member);
    message.sums_level = 5;
    message.sums = {{membership::view_digest::range_of(member.subject.node, 5), message.digest}};
    message.covered_level = 4;
    message.covered = {1, 9};
    message.digests = {member};
    message.wants = {{identity_of("cart-3").node, 8}};
    message.updates = {sample_update()};
    message.tombstones = {{identity_of("cart-4"), 5, 6, member_state::left}};
    message.alternatives = {*parse_endpoint("10.0.0.3:7003")};
    message.more = true;
  } else if (kind == sync_kind::value) {
    message.value.entries = {
        encode_revision({"shop.Cart", 2, 9, "ann", "[service.\"shop.Cart\"]\ntimeout = \"500ms\"\n"})};
    policy_store store;
    store.merge(message.value.entries);
    message.value_digest = store.digest();
    message.value.buckets = std::uint64_t{1} << store.digest() % membership::value_bucket_count;
    message.value.sums = std::vector<std::uint64_t>(membership::value_bucket_count);
    message.value.sums[store.digest() % membership::value_bucket_count] = store.digest();
    message.value.hashes = {store.digest()};
  }
  return message;
}

/// Returns a keyring with a key in each state.
security::keyring sample_keyring() {
  auto keys = troupe::test::keyring_of({1, 2, 3});
  REQUIRE(keys.use(troupe::test::key_of(3).id()));
  REQUIRE(keys.retire(troupe::test::key_of(2).id(), security::retirement::routine, troupe::test::today));
  REQUIRE(keys.retire(troupe::test::key_of(1).id(), security::retirement::compromised, troupe::test::today));
  return keys;
}

struct tls_step {
  net::io_result::status status;
  byte_vector output;
};

/// Passes `input` to one side of a new TLS connection, and runs its handshake until it fails or has to wait.
tls_step start_tls(const security::keyring& keys, net::side role, const byte_vector& input) {
  std::array<int, 2> fds{};
  REQUIRE(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, fds.data()) == 0);
  const net::owned_fd local(fds[0]), remote(fds[1]);
  REQUIRE(::write(remote.get(), input.data(), input.size()) == std::ssize(input));
  net::tls context(keys);
  auto stream =
      std::make_unique<net::tcp_transport_socket>(local.get(), net::tcp_transport_socket::state::connected);
  net::tls_transport_socket transport(context, std::move(stream), role, {});
  tls_step step{transport.establish().outcome, byte_vector(4096)};
  const auto size = ::read(remote.get(), step.output.data(), step.output.size());
  step.output.resize(std::max<ssize_t>(size, 0));
  return step;
}

TEST_CASE("record the gossip and the keyring" * doctest::skip()) {
  messages recorded;
  for (const auto& [name, kind] : packet_kinds)
    recorded[std::string("packet.") + name] = encode(sample_packet(kind), cluster_id());
  for (const auto& [name, kind] : sync_kinds)
    recorded[std::string("sync.") + name] = encode(sample_sync(kind), cluster_id());
  const auto keys = sample_keyring();
  const security::salt salt{std::byte{1}};
  security::packet_aead sender(cluster_name, salt, 1);
  recorded["encrypted.packet"] = sender.seal(*keys.primary(), security::content_type::packet,
                                             security::recipient::for_node(identity_of("cart-1")),
                                             keys.digest(), recorded["packet.ping"]);
  recorded["encrypted.sync"] =
      sender.seal(*keys.primary(), security::content_type::sync,
                  security::recipient::for_response_to({salt, 5}), keys.digest(), recorded["sync.pong"]);
  recorded["tls.client_hello"] = start_tls(keys, net::side::dialing, {}).output;
  write_messages(current_fixtures() / "gossip.txt", recorded);
  std::ofstream(current_fixtures() / "keyring") << to_text(keys);
}

TEST_CASE("recorded gossip packets, syncs and traffic policies have the same fields") {
  for_each_version([](const std::filesystem::path& directory) {
    const recorded_messages recorded(directory / "gossip.txt");
    const auto fields_of = [](const membership::packet& packet) {
      return std::tuple(packet.kind, packet.from, packet.from_address, packet.sequence, packet.target,
                        packet.target_address, packet.digest, packet.updates);
    };
    for (const auto& entry : packet_kinds) {
      const auto name = std::string("packet.") + entry.first;
      const auto packet = membership::decode_packet(recorded[name], cluster_id());
      CHECK_MESSAGE(fields_of(packet.value()) == fields_of(sample_packet(entry.second)), name);
    }
    for (const auto& entry : sync_kinds) {
      const auto name = std::string("sync.") + entry.first;
      CHECK_MESSAGE(
          membership::decode_sync(recorded[name], cluster_id()).value() == sample_sync(entry.second), name);
    }
    const auto text =
        decode_revision(
            membership::decode_sync(recorded["sync.policies"], cluster_id()).value().value.entries.at(0))
            .value()
            .text;
    const auto table = parse_service_policy("shop.Cart", text, "", unknown_keys::rejected);
    CHECK(table.value().policy.all_methods.timeout == 500ms);
  });
}

TEST_CASE("a recorded keyring decrypts recorded gossip, and accepts a recorded TLS ClientHello") {
  for_each_version([](const std::filesystem::path& directory) {
    const recorded_messages recorded(directory / "gossip.txt");
    const auto keys = security::parse_keyring(read_file(directory / "keyring")).value();
    CHECK(keys == sample_keyring());

    security::packet_aead receiver(cluster_name, security::generate_salt(), 1);
    security::opened_message opened;
    REQUIRE(receiver.open(recorded["encrypted.packet"], keys,
                          security::recipient::for_node(identity_of("cart-1")),
                          opened) == security::decrypt_status::accepted);
    CHECK(std::tuple(opened.type, opened.keyring_digest, opened.payload) ==
          std::tuple(security::content_type::packet, keys.digest(), recorded["packet.ping"]));
    REQUIRE(receiver.open(recorded["encrypted.sync"], keys,
                          security::recipient::for_response_to({opened.id.salt, 5}),
                          opened) == security::decrypt_status::accepted);
    CHECK(std::tuple(opened.type, opened.payload) ==
          std::tuple(security::content_type::sync, recorded["sync.pong"]));

    // A server that has verified the pre-shared key responds, and waits for the client's next message.
    const auto& client_hello = recorded["tls.client_hello"];
    const auto accepted = start_tls(keys, net::side::accepting, client_hello);
    CHECK(accepted.status == net::io_result::status::want_read);
    CHECK(!accepted.output.empty());
    CHECK(start_tls(troupe::test::keyring_of({4}), net::side::accepting, client_hello).status ==
          net::io_result::status::failed);
  });
}

}  // namespace

}  // namespace compatibility::gossip
