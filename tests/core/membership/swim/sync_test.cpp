// Tests for the push-pull sync protocol (anti-entropy). The member lists (views) of two nodes must converge
// in one sync, at a cost that is proportional to their difference, and invalid messages must be rejected.
#include "membership/swim/sync.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "support/contains.hpp"
#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

constexpr std::size_t max_members = 20'000;

std::shared_ptr<const registration> make_registration(std::uint64_t version) {
  return std::make_shared<const registration>(
      registration{version, "zone-a", {{"shop.Cart", 1, 100}, {"shop.Payment", 2, 100}}});
}

update make_registered_update(std::uint64_t node, std::uint64_t version) {
  auto member_update = make_update(node);
  member_update.registration_version = version;
  member_update.registration = make_registration(version);
  return member_update;
}

/// A minimal member list for testing the state exchange (sync). It merges updates using only the rules in
/// precedence.hpp.
class simple_view : public member_table {
 public:
  explicit simple_view(std::uint64_t node) : member_table(identity_of(node), max_members) {}

  void merge(const update& incoming) {
    const auto node = incoming.subject.node;
    if (forgotten().is_stale(node, claim_of(incoming))) return;
    auto* record = find(node);
    if (record == nullptr && !is_live(incoming.state)) return forgotten().add(node, claim_of(incoming));
    if (record == nullptr)
      record = &insert({.id = incoming.subject, .attributes = incoming.attributes}, random_);
    const bool is_newer = supersedes(claim_of(incoming), claim_of(*record));
    modify(*record, [&](member_record& edited) {
      if (is_newer && std::exchange(edited.id, incoming.subject) != incoming.subject)
        edited.registration.reset();
      if (is_newer) edited.incarnation = static_cast<std::uint32_t>(incoming.incarnation);
      if (edited.id == incoming.subject && incoming.registration &&
          incoming.registration->version > edited.registration_version())
        edited.registration = incoming.registration;
    });
    if (is_newer) set_state(*record, incoming.state, {}, random_, {});
  }
  void merge_tombstone(const sync_digest& departed) {
    merge({.subject = departed.subject, .incarnation = departed.incarnation, .state = departed.state});
  }

 private:
  random_source random_{1};
};

struct sync_cost {
  std::size_t messages = 0, bytes = 0, updates = 0, disputed_deaths = 0;
};

/// Runs a member list exchange (sync) to completion, and returns its cost in messages, bytes and updates. The
/// test fails if either side rejects a message.
sync_cost run_sync(simple_view& initiator, simple_view& responder) {
  using side = sync_session::side;
  sync_session initiator_session(side::initiator, initiator, {}, max_members);
  sync_session responder_session(side::responder, responder, {}, max_members);
  sync_cost cost;
  std::optional<sync_message> in_flight = initiator_session.open(initiator, 0);
  for (bool to_responder = true; in_flight; to_responder = !to_responder) {
    auto& session = to_responder ? responder_session : initiator_session;
    auto& view = to_responder ? responder : initiator;
    ++cost.messages;
    cost.bytes += size_bound(*in_flight);
    cost.updates += in_flight->updates.size();
    REQUIRE(size_bound(*in_flight) <= max_sync_message_bytes);
    REQUIRE(cost.messages < 10'000);
    const auto admitted = session.admit(*in_flight);
    REQUIRE_MESSAGE(admitted, admitted.error().message);
    for (const auto& member_update : in_flight->updates) view.merge(member_update);
    for (const auto& tombstone : in_flight->tombstones) view.merge_tombstone(tombstone);
    auto outcome = session.respond(*in_flight, view);
    for (const auto& departed : outcome.departed) view.merge_tombstone(departed);
    cost.disputed_deaths += outcome.disputed_deaths.size();
    in_flight = std::move(outcome.reply);
  }
  CHECK(initiator_session.is_done());
  CHECK(responder_session.is_done());
  return cost;
}

/// Checks that the two views agree on every member that is live in either of them.
void check_agreement(const simple_view& left, const simple_view& right) {
  CHECK(left.digest().total() == right.digest().total());
  std::size_t mismatches = 0;
  for (const auto* view : {&left, &right})
    for (const auto& current : view->members()) {
      if (!is_live(current.state)) continue;
      const auto* const other = (view == &left ? right : left).find(current.id.node);
      const bool is_equal = other != nullptr &&
                            member_hash(digest_of(current)) == member_hash(digest_of(*other)) &&
                            current.attributes->name == other->attributes->name;
      mismatches += is_equal ? 0 : 1;
    }
  CHECK(mismatches == 0);
}

/// Returns a random membership update about `node`. As on a real node, the version of its service list
/// (registration) grows with its incarnation number.
update random_update(std::uint64_t node, random_source& random) {
  const auto incarnation = random.below(3);
  auto member_update =
      random.below(2) ? make_registered_update(node, incarnation + random.below(2) + 1) : make_update(node);
  member_update.subject = identity_of(node, 10 + random.below(2));
  member_update.incarnation = incarnation;
  member_update.state = static_cast<state>(random.below(8) < 5 ? 0 : random.below(4));
  return member_update;
}

}  // namespace

TEST_CASE("two arbitrary views agree after one sync") {
  for (std::uint64_t seed = 1; seed <= 300; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    simple_view left(1), right(2);
    const auto size = 1 + random.below(seed % 10 == 0 ? 3000 : 200);
    const auto shared_percent = random.below(100);
    for (std::uint64_t node = 1; node <= size; ++node) {
      if (random.below(100) < shared_percent) {
        const auto shared_update = random_update(node, random);
        left.merge(shared_update);
        right.merge(shared_update);
        continue;
      }
      for (auto* view : {&left, &right})
        for (auto remaining = random.below(4); remaining > 0; --remaining)
          view->merge(random_update(node, random));
    }
    run_sync(left, right);
    check_agreement(left, right);
  }
}

TEST_CASE("the cost of a sync depends on the size of the difference and not of the cluster") {
  std::string table = "sync cost by cluster size, as differing members: bytes (messages)\n";
  std::map<std::uint64_t, std::map<std::uint64_t, sync_cost>> costs;
  for (const std::uint64_t size : {100u, 1000u, 10'000u}) {
    table += std::to_string(size) + " members:";
    for (const std::uint64_t difference_count :
         {std::uint64_t{0}, std::uint64_t{1}, std::uint64_t{10}, std::uint64_t{100}, size}) {
      simple_view left(1), right(2);
      for (std::uint64_t node = 1; node <= size; ++node) {
        // If the two sides disagree about a member, `left` has the newer state if the node number is even,
        // and `right` has it if the number is odd.
        const bool differs = (node * difference_count) % size < difference_count;
        left.merge(make_registered_update(node, 2));
        right.merge(make_registered_update(node, differs && node % 2 ? 3 : 2));
        if (differs && node % 2 == 0) left.merge(make_update(node, state::alive, 1));
      }
      const auto cost = costs[size][difference_count] = run_sync(left, right);
      check_agreement(left, right);
      CHECK(cost.updates == difference_count);
      table += "  " + std::to_string(difference_count) + ": " + std::to_string(cost.bytes) + " (" +
               std::to_string(cost.messages) + ")";
    }
    table += '\n';
  }
  MESSAGE(table);
  for (auto& costs_for_size : costs) {
    CAPTURE(costs_for_size.first);
    auto& by_difference = costs_for_size.second;
    CHECK(by_difference[0].bytes < 1000);
    CHECK(by_difference[0].messages == 2);
    CHECK(by_difference[1].bytes < 4000);
    CHECK(by_difference[10].bytes < 12 * by_difference[1].bytes);
    CHECK(by_difference[100].bytes < 12 * by_difference[10].bytes);
  }
  // A hundred times as many members must cost less than three times as many bytes.
  CHECK(costs[10'000][1].bytes < 3 * costs[100][1].bytes);
}

TEST_CASE("node ids crafted to collide in one bucket cannot push a message over the size limit") {
  simple_view left(1), right(2);
  std::uint64_t node = 0;
  for (int collisions = 0; collisions < 8000; ++node) {
    if (view_digest::range_of({node + 1}, view_digest::max_bits) != 7) continue;
    (collisions++ % 2 ? left : right).merge(make_update(node + 1));
  }
  run_sync(left, right);
  check_agreement(left, right);
}

TEST_CASE("an out-of-order or out-of-bounds sync message is rejected with a specific error") {
  simple_view view(1);
  for (std::uint64_t node = 1; node <= 100; ++node) view.merge(make_update(node));
  sync_message opening = sync_session(sync_session::side::initiator, simple_view(2), {}, 50).open(view, 0);
  sync_message turn;
  turn.from = identity_of(3);
  const auto first_error = [&](sync_session::side side, const std::vector<sync_message>& messages) {
    sync_session session(side, view, {}, 50);
    if (side == sync_session::side::initiator) (void)session.open(view, 0);
    for (const auto& message : messages) {
      const auto admitted = session.admit(message);
      if (!admitted) return admitted.error().message;
      (void)session.respond(message, view);
    }
    return std::string("no error");
  };
  const auto opening_error = [&](auto&& modify) {
    auto message = opening;
    modify(message);
    return first_error(sync_session::side::responder, {message});
  };
  const auto reply_error = [&](auto&& modify) {
    auto message = turn;
    modify(message);
    return first_error(sync_session::side::initiator, {message});
  };
  CHECK(opening_error([](auto&) {}) == "no error");
  CHECK(reply_error([](auto&) {}) == "no error");
  CHECK(contains(opening_error([](auto& msg) { msg.kind = sync_kind::turn; }), "stage of the sync"));
  CHECK(contains(opening_error([](auto& msg) { msg.kind = sync_kind::busy; }), "stage of the sync"));
  CHECK(contains(opening_error([](auto& msg) { msg.log2_buckets = 30; }),
                 "invalid membership sync bucket count"));
  CHECK(contains(opening_error([](auto& msg) { msg.sums.pop_back(); }), "invalid range sums"));
  CHECK(contains(opening_error([](auto& msg) { msg.sums[3].range = 2; }), "invalid range sums"));
  CHECK(contains(opening_error([](auto& msg) { msg.sums_level = 10; }), "invalid range sums"));
  CHECK(contains(opening_error([](auto& msg) { msg.covered = {9}; }), "invalid digest ranges"));
  CHECK(contains(opening_error([](auto& msg) { msg.covered_level = 99; }), "invalid digest ranges"));
  CHECK(contains(opening_error([](auto& msg) { msg.digests.resize(1); }), "digest without a node id"));
  CHECK(contains(opening_error([](auto& msg) { msg.from = {{5}, {}}; }), "sender's node id"));
  CHECK(contains(opening_error([](auto& msg) { msg.wants.resize(101); }), "membership.max_members"));
  CHECK(contains(opening_error([](auto& msg) { msg.updates.resize(101); }), "limit of 100 updates"));
  CHECK(contains(reply_error([](auto& msg) { msg.kind = sync_kind::open; }), "stage of the sync"));
  CHECK(contains(reply_error([](auto& msg) { msg.kind = sync_kind::pong; }), "stage of the sync"));
  CHECK(contains(reply_error([](auto& msg) { msg.from = {}; }), "sender's node id"));
  CHECK(contains(reply_error([](auto& msg) { msg.more = true; }), "'more' flag set"));
  CHECK(contains(reply_error([](auto& msg) { msg.alternatives.resize(9); }), "lists 9 alternative nodes"));
  CHECK(contains(reply_error([](auto& msg) {
                   msg.tombstones.push_back({identity_of(7), 0, 0, state::alive});
                 }),
                 "tombstone whose state is alive or suspect"));
  auto request = turn;
  request.wants = {{{5}, 0}};
  auto other_sender = request;
  other_sender.from = identity_of(4);
  CHECK(contains(first_error(sync_session::side::initiator, {request, other_sender}), "identity changed"));
  CHECK(contains(first_error(sync_session::side::initiator, {turn, turn}), "after the sync ended"));
  auto late_sums = request;
  late_sums.sums = {{0, 1}};
  CHECK(contains(first_error(sync_session::side::initiator, {request, late_sums}), "not expected"));
}

TEST_CASE("a sync accepts neither an anonymous peer nor the messages of a subscription") {
  const simple_view view(1);
  sync_session responder(sync_session::side::responder, view, {}, 50);
  CHECK_FALSE(responder.admit({.kind = sync_kind::open, .log2_buckets = 4}));
  for (const auto kind : {sync_kind::subscribe, sync_kind::list, sync_kind::changes}) {
    sync_session initiator(sync_session::side::initiator, view, {}, 50);
    (void)initiator.open(view, 0);
    CHECK_FALSE(initiator.admit({.kind = kind, .from = identity_of(2)}));
    CHECK_FALSE(responder.admit({.kind = kind, .from = identity_of(2)}));
  }
}
