// Tests which peers may send which membership messages on an inbound connection.
#include "membership/inbound_streams.hpp"

#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core/membership/swim/swim_fixture.hpp"
#include "core/net/security/keys_fixture.hpp"
#include "fuzz/client_fixture.hpp"
#include "support/contains.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

/// A member without a cluster key, and the responses that it has sent.
struct inbound_fixture : swim_fixture, security::gossip_encryption::owner {
  security::gossip_encryption encryption{identity_of(1), "node-1", "lab", {}, 16, *this};
  inbound_streams streams{node, encryption, cluster_hash("lab")};
  std::vector<sync_message> responses;
  std::string close_reason;

  void send(std::uint64_t stream, const sync_message& message, const std::optional<principal>& peer = {}) {
    close_reason.clear();
    const auto respond = [this](const std::vector<std::byte>& response, const std::string& reason) {
      if (!response.empty()) responses.push_back(decode_sync(response, cluster_hash("lab")).value());
      close_reason = reason;
    };
    streams.on_message(stream, peer, encode(message, cluster_hash("lab")), respond, now, out);
    streams.flush(true, now);
  }
  void on_notice(severity, const std::string&) override {}
  void on_keyring_changed(const security::keyring&) override {}
};

sync_message opening_of(identity sender) {
  return {.kind = sync_kind::open, .from = sender, .log2_buckets = 4};
}

/// Returns a message of any kind. It is usually valid, and makes claims about nodes that exist or will join.
sync_message random_client_message(random_source& random) {
  sync_message message{.kind = static_cast<sync_kind>(random.below(10))};
  if (random.below(4) == 0) return {.kind = sync_kind::subscribe};
  const auto random_node = [&] { return std::uint64_t{1} + random.below(fuzz::client_harness::last_node); };
  if (random.below(2) == 0) message.kind = sync_kind::open;
  if (random.below(2) == 0) message.from = identity_of(random_node());
  if (random.below(4) == 0) message.from = {node_id_of("fuzz", "node-2"), {10}};
  message.target = identity_of(1);
  message.log2_buckets = 4;
  message.value_digest = random.below(2);
  if (random.below(2) == 0) message.value.entries = encoded({make_revision("shop.Cart", 1)});
  for (auto remaining = random.below(4); remaining > 0; --remaining) {
    const auto claim =
        make_update(random_node(), static_cast<state>(random.below(4)), 5, 10 + random.below(2));
    if (random.below(2) == 0)
      message.updates.push_back(claim);
    else
      (random.below(2) == 0 ? message.digests : message.tombstones)
          .push_back({claim.subject, 5, 0, state::left});
  }
  return message;
}

}  // namespace

TEST_CASE("no sequence of messages from a client changes a member's list, policies or keyring") {
  const auto foreign_keys = to_text(test::keyring_of({9}));
  std::size_t list_count = 0;
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    fuzz::client_harness harness;
    for (int step = 0; step < 40; ++step) {
      auto payload = encode(random_client_message(random), fuzz::cluster_id());
      if (random.below(8) == 0) payload[random() % payload.size()] ^= static_cast<std::byte>(random());
      const bool sends_keyring = random.below(10) == 0;
      harness.receive(static_cast<std::uint16_t>(random() | (sends_keyring ? 20 : 0)),
                      sends_keyring ? std::as_bytes(std::span(foreign_keys)) : payload);
    }
    harness.finish();
    list_count += harness.list_count;
  }
  CHECK(list_count > 300);
}

TEST_CASE("only a node may sync, only under its own id, and not within a subscription") {
  inbound_fixture env;
  const identity sender{node_id_of("lab", "cart"), {10}};
  for (const auto* kind : {"client", "operator", "robot"}) {
    env.send(1, opening_of(sender), principal{"lab", kind, "cart"});
    CHECK(contains(env.close_reason, "may only subscribe to the member list"));
  }
  env.send(2, opening_of(sender), principal{"lab", "node", "shop"});
  CHECK(contains(env.close_reason, "on behalf of another node"));
  env.send(3, opening_of({}));
  CHECK(contains(env.close_reason, "lacks the sender's node id"));
  env.send(4, {.kind = sync_kind::subscribe, .updates = {make_update(2)}});
  CHECK(contains(env.close_reason, "must be empty"));
  env.send(4, {.kind = sync_kind::subscribe, .value = {.entries = encoded({make_revision("shop.Cart", 1)})}});
  CHECK(contains(env.close_reason, "must be empty"));
  CHECK(env.responses.empty());
  env.send(5, {.kind = sync_kind::subscribe});
  env.send(5, opening_of(sender));
  CHECK(contains(env.close_reason, "can only read"));
  CHECK(env.streams.next_deadline() == never);
  env.send(6, opening_of(sender), principal{"lab", "node", "cart"});
  CHECK(env.responses.back().kind == sync_kind::turn);
}

TEST_CASE("subscribers do not use up the slots for syncs") {
  inbound_fixture env;
  env.add_peers(5);
  for (std::uint64_t stream = 1; stream <= 2000; ++stream) env.send(stream, {.kind = sync_kind::subscribe});
  CHECK(env.responses.size() == 2000);
  env.send(2001, opening_of(identity_of(9)));
  CHECK(env.responses.back().kind == sync_kind::turn);
  env.streams.flush(true, env.now + sync_timeout);
  CHECK(env.streams.next_deadline() == never);
}

TEST_CASE("a node is listed only after it has been reached at the address with which it joins") {
  inbound_fixture env;
  auto opening = opening_of(identity_of(9));
  opening.updates = {make_update(9)};
  env.send(1, opening);
  env.send(2, opening);
  env.streams.on_closed(2);
  REQUIRE(env.out.address_checks.size() == 1);
  CHECK(env.take_actions().address_checks[0].address == address_of(9));
  CHECK(env.responses.empty());
  env.streams.on_address_checked(identity_of(9), false, env.now, env.out);
  REQUIRE(env.responses.size() == 1);
  CHECK(env.responses[0].kind == sync_kind::unreachable);
  env.send(1, opening);  // A rejected sync cannot be continued.
  CHECK_FALSE(env.has_member(9));

  env.send(3, opening);
  env.streams.on_address_checked(identity_of(9), true, env.now, env.out);
  CHECK(env.responses.back().kind == sync_kind::turn);
  CHECK(env.has_member(9));
  env.take_actions();
  env.send(4, opening);
  CHECK(env.out.address_checks.empty());
  CHECK(env.responses.size() == 3);
}

TEST_CASE("joining nodes are referred to other members while too many address checks are in flight") {
  inbound_fixture env;
  env.add_peers(5);
  for (std::uint64_t node = 100; node <= 164; ++node) {
    auto opening = opening_of(identity_of(node));
    opening.updates = {make_update(node)};
    env.send(node, opening);
    env.streams.on_closed(node);
  }
  CHECK(env.out.address_checks.size() == 64);
  REQUIRE(env.responses.size() == 1);
  CHECK(env.responses[0].kind == sync_kind::busy);
  CHECK(env.responses[0].alternatives.size() == 3);
}

TEST_CASE("a seed on a network rejects a node with a loopback address, which only it could reach") {
  inbound_fixture env;
  auto opening = opening_of(identity_of(9));
  opening.updates = {make_update(9)};
  opening.updates[0].attributes = make_attributes("node-9", parse_endpoint("127.0.0.1:7000").value());
  env.send(1, opening);
  CHECK(env.out.address_checks.empty());
  CHECK(env.responses.at(0).kind == sync_kind::unreachable);
}
