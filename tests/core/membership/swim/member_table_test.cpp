// Tests for the membership table: the hash of its contents (view digest), suspicion reports and tombstones.
#include "membership/swim/member_table.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "component_fixture.hpp"
#include "swim_fixture.hpp"

using namespace troupe;
using namespace troupe::membership;

TEST_CASE("the view digest follows every change and covers only live members") {
  component_fixture env;
  const auto self_only = env.table.digest().total();
  env.add_member(2);
  const auto with_peer = env.table.digest().total();
  CHECK(with_peer != self_only);
  env.table.modify(env.record_of(2), [](member_record& record) { ++record.incarnation; });
  CHECK(env.table.digest().total() != with_peer);
  env.table.modify(env.record_of(2), [](member_record& record) { --record.incarnation; });
  CHECK(env.table.digest().total() == with_peer);
  env.table.set_state(env.record_of(2), state::suspect, {{1}}, env.random, env.now);
  CHECK(env.table.digest().total() == with_peer);  // a suspicion does not change the digest
  env.table.set_state(env.record_of(2), state::dead, {{1}}, env.random, env.now);
  CHECK(env.table.digest().total() == self_only);
  env.table.forget({2});
  CHECK(env.table.digest().total() == self_only);
}

TEST_CASE("the table keeps a suspect's latest report and the time of its last state change") {
  component_fixture env;
  env.add_peers(3);
  const auto added_at = env.now;
  env.now += 1s;
  env.table.set_state(env.record_of(2), state::suspect, {{3}, 4}, env.random, env.now);
  CHECK(env.table.reported_by({3}) == std::vector<node_id>{{2}});
  CHECK(env.record_of(2).state_since == env.now);
  CHECK(env.record_of(3).state_since == added_at);
  CHECK(env.table.to_update(env.record_of(2), update_content::version_only).reporter == node_id{3});
  CHECK(env.table.to_update(env.record_of(2), update_content::version_only).reporter_health == 4);
  CHECK(env.table.to_member(env.record_of(2)).reporter == node_id{3});
  const auto suspected_at = env.now;
  env.now += 1s;
  env.table.set_state(env.record_of(2), state::suspect, {{1}}, env.random, env.now);
  CHECK(env.record_of(2).state_since == suspected_at);
  CHECK(env.table.reported_by({3}).empty());
  env.table.set_state(env.record_of(2), state::alive, {}, env.random, env.now);
  CHECK(env.table.find_report({2}) == nullptr);
}

TEST_CASE("forgetting a member leaves only a tombstone that is removed if the member returns") {
  component_fixture env;
  env.add_member(2);
  env.table.record_contact(identity_of(2), env.now);
  env.table.set_state(env.record_of(2), state::dead, {{1}}, env.random, env.now);
  env.table.forget({2});
  CHECK(env.table.find({2}) == nullptr);
  CHECK(env.table.contact_of({2}).last_heard == time_point::min());
  CHECK(env.table.find_report({2}) == nullptr);
  CHECK(*env.table.forgotten().find({2}) == claim{{10}, 0, state::dead});
  env.add_member(2);
  CHECK_FALSE(env.table.forgotten().find({2}));
}

TEST_CASE("contact with an unknown node or another epoch is not recorded") {
  component_fixture env;
  env.add_member(2);
  env.table.record_contact(identity_of(3), env.now);
  env.table.record_contact(identity_of(2, 9), env.now);
  CHECK(env.table.contact_of({2}).last_heard == time_point::min());
  CHECK(env.table.contact_of({3}).last_heard == time_point::min());
  env.table.record_contact(identity_of(2), env.now);
  CHECK(env.table.contact_of({2}).last_heard == env.now);
}

// --- Tests with the complete state machine ----------------------------------------------------------

TEST_CASE("nodes with the same view have the same digest regardless of the order of updates") {
  swim_fixture a, b;
  a.sync_from(2, {make_update(2), make_update(1), make_service_update(3, 2, "x"), make_update(4),
                  make_report(4, state::suspect, 2)});
  b.sync_from(2, {make_update(4), make_update(9)});
  b.gossip(2, {make_report(4, state::suspect, 2)});
  b.gossip(2, {make_service_update(3, 2, "x"), make_update(2), make_update(9, state::left)});
  a.ping(2);
  b.ping(2);
  CHECK(sent_packets(a.out, packet_kind::ack)[0].digest == sent_packets(b.out, packet_kind::ack)[0].digest);
}
