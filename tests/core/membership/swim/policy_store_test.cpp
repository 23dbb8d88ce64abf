// Tests the merge laws and the limits of `policy_store`.
#include "membership/swim/policy_store.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "support/contains.hpp"
#include "swim_test_helpers.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

std::vector<policy_revision> all_revisions(const policy_store& store) {
  std::vector<policy_revision> revisions;
  store.for_each([&](const auto& stored) { revisions.push_back(*stored.revision); });
  return revisions;
}

policy_store merged_stores(policy_store left, const policy_store& right) {
  left.merge(all_revisions(right));
  return left;
}

void check_same_store(const policy_store& left, const policy_store& right) {
  CHECK(all_revisions(left) == all_revisions(right));
  CHECK(left.digest() == right.digest());
  CHECK(left.current_digest() == right.current_digest());
}

}  // namespace

TEST_CASE("merging policy stores is commutative, associative and idempotent, even beyond the limits") {
  for (std::uint64_t seed = 1; seed <= 100; ++seed) {
    CAPTURE(seed);
    random_source random(seed);
    const bool has_many_services = seed % 50 == 0;
    const auto random_store = [&] {
      policy_store store;
      for (auto remaining = has_many_services ? 1000 : random.below(60); remaining > 0; --remaining)
        store.merge({{"s" + std::to_string(random.below(has_many_services ? 2000 : 3)), random.below(6),
                      random.below(2), "alice", std::to_string(random.below(2))}});
      return store;
    };
    const auto a = random_store(), b = random_store(), c = random_store();
    const auto all = merged_stores(merged_stores(a, b), c);
    check_same_store(merged_stores(a, b), merged_stores(b, a));
    check_same_store(all, merged_stores(a, merged_stores(b, c)));
    check_same_store(all, merged_stores(all, a));
    check_same_store(all, merged_stores({}, all));
    if (has_many_services) CHECK(all.current().size() == max_policy_services);
  }
}

TEST_CASE("the higher version wins, then the later time, and the loser stays in the history") {
  const policy_revision early{"shop.Cart", 2, 100, "alice", "a"}, late{"shop.Cart", 2, 200, "bob", "b"};
  const policy_revision old_version{"shop.Cart", 1, 900, "carol", "c"};
  policy_store store;
  CHECK(store.merge({early, late}));
  const auto current_digest = store.current_digest();
  CHECK(store.merge({old_version}));
  CHECK_FALSE(store.merge({old_version, late}));
  CHECK(store.history("shop.Cart") == std::vector{late, early, old_version});
  CHECK(store.current() == std::vector{late});
  CHECK(store.current_digest() == current_digest);
  CHECK(store.history("shop.Search").empty());

  for (std::uint64_t version = 3; version <= 20; ++version)
    store.merge({make_revision("shop.Cart", version)});
  CHECK(store.history("shop.Cart").size() == max_policy_history);
  CHECK(store.history("shop.Cart").back().version == 11);
  CHECK_FALSE(store.merge({late}));
}

TEST_CASE("adding policies requires the next version of each, and changes nothing if one is rejected") {
  policy_store store;
  REQUIRE(store.add({make_revision("a", 1), make_revision("b", 1)}));
  const auto before = store;
  const auto rejection_of = [&](const policy_revision& revision) {
    const auto status = store.add({make_revision("a", 2), revision});
    check_same_store(store, before);
    return status ? error{} : status.error();
  };
  CHECK(rejection_of(make_revision("b", 1)).code == code::aborted);
  CHECK(contains(rejection_of(make_revision("b", 3)).message, "the current version is 1"));
  CHECK(rejection_of(make_revision("c", 0)).code == code::aborted);
  CHECK(contains(rejection_of(make_revision("a", 2)).message, "two traffic policies for a"));
  CHECK(rejection_of(make_revision("b c", 1)).code == code::invalid_argument);
  CHECK(contains(rejection_of(make_revision("b", 2, max_policy_text_bytes + 1)).message, "limit is 16384"));
  CHECK(store.add({make_revision("a", 2), make_revision("b", 2, max_policy_text_bytes)}));
}

TEST_CASE("adding a policy never evicts a service or overflows a version") {
  policy_store store;
  store.merge(make_revisions(max_policy_services, 1));
  CHECK(store.add({make_revision("a", 1)}).error().code == code::resource_exhausted);
  CHECK(store.add({make_revision("s7", 2)}));
  CHECK(store.merge({make_revision("s7", max_policy_version)}));
  CHECK(store.add({make_revision("s7", max_policy_version + 1)}).error().code == code::invalid_argument);
  CHECK_FALSE(store.merge({make_revision("s7", ~std::uint64_t{0})}));
}

TEST_CASE("only a higher version or a new service is selected from a start file") {
  policy_store store;
  store.merge({make_revision("a", 2), make_revision("b", 2), make_revision("c", 2)});
  CHECK(store.select_higher_versions({make_revision("a", 1), make_revision("b", 2, 7), make_revision("c", 3),
                                      make_revision("d", 0)}) ==
        std::vector{make_revision("c", 3), make_revision("d", 0)});
}

TEST_CASE("an empty policy precedes version 1 only if the history is complete") {
  policy_store store;
  store.merge(make_revisions(1, max_policy_history - 1));
  CHECK(revision_before(store.history("s0"), 1).value().text.empty());
  store.merge({make_revision("s0", 0)});
  CHECK(revision_before(store.history("s0"), 1).value() == make_revision("s0", 0));
  store.merge({make_revision("s0", max_policy_history)});
  CHECK_FALSE(revision_before(store.history("s0"), 1).has_value());
}

TEST_CASE("a revision has lost if an earlier one outranks it, and is then no predecessor") {
  const policy_revision first{"a", 1, 10}, second{"a", 2, 20}, applied_alone{"a", 1, 30},
      from_file{"a", 3, 0};
  policy_store store;
  store.merge({first, second, applied_alone, from_file});
  CHECK(find_lost_revisions(store.history("a")) == std::vector{false, false, true, false});
  CHECK(revision_before(store.history("a"), 2).value() == first);
  CHECK(find_lost_revisions({applied_alone, first}) == std::vector{false, true});
}
