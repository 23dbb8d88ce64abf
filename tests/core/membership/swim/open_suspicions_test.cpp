// Tests for the set of active suspicions and its index by deadline.
#include "membership/swim/open_suspicions.hpp"

#include <vector>

#include <doctest/doctest.h>

#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

suspicion make_suspicion(std::uint64_t reporter, time_point start_time = start, int confirmations = 0) {
  return {{reporter}, reporter_trust::trusted, {10s, 60s, confirmations}, start_time};
}

bool confirm_suspicion(open_suspicions& suspicions, node_id node, reporter_trust trust) {
  bool shortened = false;
  suspicions.modify(node, [&](suspicion& entry) { shortened = entry.confirm({8}, trust, start); });
  return shortened;
}

}  // namespace

TEST_CASE("suspicions expire in deadline order and nearby deadlines form one batch") {
  open_suspicions suspicions;
  CHECK(suspicions.batch_deadline(5s) == never);
  suspicions.add({2}, make_suspicion(9, start + 3s));
  suspicions.add({3}, make_suspicion(9, start));
  suspicions.add({4}, make_suspicion(9, start + 9s));
  CHECK(suspicions.batch_deadline(0s) == start + 10s);
  CHECK(suspicions.batch_deadline(5s) == start + 13s);
  CHECK(suspicions.batch_deadline(20s) == start + 19s);
  CHECK(suspicions.expired(start + 13s) == std::vector<node_id>{{3}, {2}});
  suspicions.remove({3});
  suspicions.remove({77});
  CHECK(suspicions.batch_deadline(0s) == start + 13s);
  CHECK(suspicions.size() == 2);
  suspicions.add({2}, make_suspicion(8, start));  // replaces the existing suspicion
  CHECK(suspicions.batch_deadline(0s) == start + 10s);
  CHECK(suspicions.size() == 2);
}

TEST_CASE("every change to a suspicion's deadline updates the deadline index") {
  open_suspicions suspicions;
  suspicions.add({2}, make_suspicion(9, start, 3));
  suspicions.add({3}, make_suspicion(9, start, 3));
  CHECK(suspicions.batch_deadline(0s) == start + 60s);
  CHECK(confirm_suspicion(suspicions, {2}, reporter_trust::trusted));
  CHECK_FALSE(confirm_suspicion(suspicions, {2}, reporter_trust::trusted));
  CHECK_FALSE(confirm_suspicion(suspicions, {77}, reporter_trust::trusted));
  CHECK(suspicions.batch_deadline(0s) == start + 35s);
  suspicions.modify({2}, [](suspicion& entry) { entry.postpone(5s); });
  CHECK(suspicions.batch_deadline(0s) == start + 40s);
  suspicions.set_verified({3}, true);
  CHECK(suspicions.is_verified({3}));
  CHECK_FALSE(suspicions.is_verified({77}));
  CHECK(suspicions.batch_deadline(0s) == start + 10s);
  suspicions.modify_all([](suspicion& entry) { entry.postpone(1s); });
  CHECK(suspicions.batch_deadline(0s) == start + 11s);
  suspicions.modify_all([](suspicion& entry) { entry.restart(start + 100s); });
  CHECK(suspicions.batch_deadline(0s) == start + 110s);
  suspicions.set_verified({3}, false);
  CHECK_FALSE(suspicions.is_verified({3}));
  CHECK(suspicions.batch_deadline(0s) == start + 135s);
}

TEST_CASE("suspicions with a single reporter are distinguished from confirmed ones") {
  open_suspicions suspicions;
  suspicions.add({2}, make_suspicion(1, start, 3));
  suspicions.add({3}, make_suspicion(9, start, 3));
  CHECK(suspicions.reported_only_by({1}) == std::vector<node_id>{{2}});
  CHECK_FALSE(suspicions.has_confirmed());
  confirm_suspicion(suspicions, {2}, reporter_trust::untrusted);
  CHECK(suspicions.reported_only_by({1}).empty());
  CHECK_FALSE(suspicions.has_confirmed());  // a report from an untrusted node is not a confirmation
  confirm_suspicion(suspicions, {3}, reporter_trust::trusted);
  CHECK(suspicions.has_confirmed());
}
