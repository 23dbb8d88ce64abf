// Tests how traffic policies travel between two members, and from a member to a subscriber.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core/membership/swim/swim_fixture.hpp"
#include "membership/swim/member_feed.hpp"
#include "membership/swim/observer_view.hpp"
#include "support/contains.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

struct policy_node {
  explicit policy_node(std::uint64_t node, const std::vector<policy_revision>& revisions = {})
      : core({}, identity_of(node), "node-" + std::to_string(node), address_of(node), node, start, policies) {
    core.merge_value(encoded(revisions), start, out);
  }
  void add(const policy_revision& revision) {
    REQUIRE(policies->add({revision}));
    core.share_value(start, out);
  }
  std::shared_ptr<policy_store> policies = std::make_shared<policy_store>();
  swim core;
  actions out;
};

struct exchange_cost {
  std::size_t messages = 0, bytes = 0, revisions = 0;
};

/// Runs a sync, and calls `on_message` after each message has been handled.
template <class OnMessage>
exchange_cost sync_policies(policy_node& initiator, policy_node& responder, OnMessage&& on_message) {
  std::optional<sync_message> message{std::in_place};
  auto initiator_session = initiator.core.begin_sync(responder.core.self().attributes->address, *message);
  auto responder_session = responder.core.serve_sync();
  exchange_cost cost;
  for (bool to_responder = true; message; to_responder = !to_responder) {
    REQUIRE(size_bound(*message) <= max_sync_message_bytes);
    REQUIRE(++cost.messages < 1000);
    cost.bytes += size_bound(*message);
    cost.revisions += message->value.entries.size();
    auto& receiver = to_responder ? responder : initiator;
    auto& session = to_responder ? responder_session : initiator_session;
    message = receiver.core.receive_sync(session, *message, start, receiver.out).value();
    on_message();
  }
  CHECK(initiator_session.is_done());
  CHECK(responder_session.is_done());
  CHECK(initiator.policies->digest() == responder.policies->digest());
  initiator.core.end_sync(initiator_session);
  responder.core.end_sync(responder_session);
  return cost;
}

exchange_cost sync_policies(policy_node& initiator, policy_node& responder) {
  return sync_policies(initiator, responder, [] {});
}

/// Applies the next message of a subscription to `view`, and returns that message.
sync_message read_feed(member_feed& feed, observer_view& view, bool has_joined = true) {
  feed.request(7, start);
  auto message = feed.take_due(has_joined, start).value().message;
  CHECK(size_bound(message) <= max_sync_message_bytes);
  std::vector<member> changed;
  view.apply(message, start, changed);
  return message;
}

}  // namespace

TEST_CASE("two arbitrary policy stores agree after one sync") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    policy_node left(1), right(2);
    const std::size_t text_bytes = seed % 5 == 0 ? max_policy_text_bytes : 10;
    for (auto* node : {&left, &right})
      for (auto remaining = random.below(80); remaining > 0; --remaining)
        node->core.merge_value(
            encoded({make_revision("s" + std::to_string(random.below(6)), random.below(20), text_bytes)}),
            start, node->out);
    sync_policies(left, right);
    CHECK(left.core.members().size() == 2);
    CHECK(sync_policies(left, right).messages == 2);
  }
}

TEST_CASE("two full policy stores with different services agree after one sync") {
  auto other_services = make_revisions(max_policy_services, 1);
  for (auto& revision : other_services) revision.service += "x";
  policy_node left(1, make_revisions(max_policy_services, 1)), right(2, other_services);
  sync_policies(left, right);
  CHECK(left.policies->current().size() == max_policy_services);
}

TEST_CASE("a node joins only once it has all policies, and a later change sends only what differs") {
  policy_node seed(1, make_revisions(max_policy_services, max_policy_history)), joiner(2);
  joiner.core.join({address_of(1)}, start, joiner.out);
  const auto join_cost = sync_policies(joiner, seed, [&] {
    const auto is_outdated = [&](const auto& revision) { return revision.version < max_policy_history; };
    CHECK(std::ranges::none_of(joiner.policies->current(), is_outdated));
    if (joiner.policies->digest() == seed.policies->digest()) return;
    CHECK_FALSE(joiner.core.has_joined());
    CHECK(joiner.core.members().size() == 1);
    CHECK(seed.core.members().size() == 1);
  });
  CHECK(joiner.core.has_joined());
  CHECK(join_cost.revisions == max_policy_services * max_policy_history);

  joiner.add(make_revision("s7", max_policy_history + 1));
  const auto change_cost = sync_policies(joiner, seed);
  MESSAGE("a join takes ", join_cost.bytes, " bytes, and one change ", change_cost.bytes);
  CHECK(change_cost.revisions <= 2);  // The peer also sends the revision that the new one has displaced.
  CHECK(change_cost.bytes < 10'000);
}

TEST_CASE("policy messages are accepted only between the opening and the first turn") {
  policy_node node(1, {make_revision("a", 1)});
  const sync_message opening{.kind = sync_kind::open, .from = identity_of(2), .log2_buckets = 4};
  const sync_message policies{.kind = sync_kind::value, .from = identity_of(2)};
  const sync_message turn{.from = identity_of(2), .wants = {{{1}, 0}}};
  const auto first_error = [&](const std::vector<sync_message>& messages) {
    auto session = node.core.serve_sync();
    std::string message = "no error";
    for (const auto& next : messages)
      if (const auto reply = node.core.receive_sync(session, next, start, node.out); !reply)
        message = reply.error().message;
    node.core.end_sync(session);
    return message;
  };
  auto listing = opening;
  listing.covered = {0};  // keeps the sync open after the first turn
  CHECK(first_error({listing, policies, turn}) == "no error");
  CHECK(contains(first_error({policies}), "stage of the sync"));
  CHECK(contains(first_error({listing, turn}), "stage of the sync"));
  CHECK(contains(first_error({listing, policies, policies}), "stage of the sync"));
  auto invalid = policies;
  invalid.value.sums = {1, 2, 3};
  CHECK(contains(first_error({opening, invalid}), "3 value checksums"));
  invalid = policies;
  invalid.from = identity_of(3);
  CHECK(contains(first_error({opening, invalid}), "identity changed"));
}

TEST_CASE("a new policy is pushed at once, and a burst of changes does not multiply the syncs") {
  swim_fixture env;
  env.add_peers(100);
  env.run(10s);
  env.take_actions();
  const auto previous_digest = env.digest();
  for (std::uint64_t version = 1; version <= 50; ++version)
    env.node.merge_value(encoded({make_revision("a", version)}), env.now, env.out);
  CHECK(env.digest() != previous_digest);
  CHECK(env.take_actions().syncs.size() == 3);
  env.run(5s);
  CHECK(env.take_actions().syncs.size() == 9);
  env.node.merge_value(encoded({make_revision("a", 50)}), env.now, env.out);
  CHECK(env.out.empty());
}

TEST_CASE("a node leaves only after a peer has the policy that it added, or after a second") {
  policy_node node(1), peer(2);
  sync_policies(node, peer);
  node.add(make_revision("a", 1));
  node.core.leave(start, node.out);
  node.core.tick(start, node.out);
  CHECK(node.core.self().state == state::alive);
  SUBCASE("the peer responds") {
    sync_policies(node, peer);
    CHECK(node.core.next_deadline() == start);
    node.core.tick(start, node.out);
  }
  SUBCASE("the peer is silent") { node.core.tick(start + 1s, node.out); }
  CHECK(node.core.self().state == state::left);
}

TEST_CASE("a subscriber gets the current policies before any member, and then only changes") {
  policy_node source(1, make_revisions(100, 2, max_policy_text_bytes));
  member_feed feed(source.core);
  observer_view view(10);
  const auto copy = std::make_shared<policy_store>();
  view.copy_value_to(copy);
  std::size_t revisions = 0;
  while (!view.is_initialized()) {
    CHECK(view.members().empty());
    revisions += read_feed(feed, view).value.entries.size();
  }
  CHECK(revisions == 100);
  CHECK(copy->current() == source.policies->current());

  feed.request(7, start);
  source.core.merge_value(encoded({make_revision("s7", 0)}), start, source.out);
  CHECK_FALSE(feed.take_due(true, start));
  source.core.merge_value(encoded({make_revision("s7", 3)}), start, source.out);
  CHECK(feed.take_due(true, start).value().message.value.entries == encoded({make_revision("s7", 3)}));
}

TEST_CASE("a subscriber replaces its policies with those of a new source, unless that has not joined") {
  policy_node source(1, {make_revision("a", 1)});
  observer_view view(10);
  const auto copy = std::make_shared<policy_store>();
  view.copy_value_to(copy);
  merge_into(*copy, {make_revision("a", 5), make_revision("b", 5)});
  member_feed early_feed(source.core), feed(source.core);
  read_feed(early_feed, view, false);
  CHECK(copy->current() == std::vector{make_revision("a", 5), make_revision("b", 5)});
  read_feed(feed, view);
  CHECK(copy->current() == std::vector{make_revision("a", 1)});
}

TEST_CASE("a subscriber drops the service that a full store has evicted") {
  policy_node source(1, make_revisions(max_policy_services, 1, 1));
  member_feed feed(source.core);
  observer_view view(10);
  const auto copy = std::make_shared<policy_store>();
  view.copy_value_to(copy);
  read_feed(feed, view);
  source.core.merge_value(encoded({make_revision("a", 1)}), start, source.out);
  read_feed(feed, view);
  CHECK(copy->current() == source.policies->current());
}
