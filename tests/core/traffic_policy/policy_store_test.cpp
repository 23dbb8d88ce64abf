// Tests the merge laws and the limits of `policy_store`.
#include "traffic_policy/policy_store.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "revisions.hpp"
#include "support/contains.hpp"

using namespace troupe;
using namespace troupe::membership;

namespace {

std::vector<policy_revision> all_revisions(const policy_store& store) {
  std::vector<policy_revision> revisions;
  for (const auto& stored : store.entries()) revisions.push_back(decode_revision(*stored.bytes).value());
  return revisions;
}

policy_store merged_stores(policy_store left, const policy_store& right) {
  merge_into(left, all_revisions(right));
  return left;
}

void check_same_store(const policy_store& left, const policy_store& right) {
  CHECK(all_revisions(left) == all_revisions(right));
  CHECK(left.digest() == right.digest());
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
        merge_into(store, {{"s" + std::to_string(random.below(has_many_services ? 2000 : 3)), random.below(6),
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

TEST_CASE("the later revision wins, and the loser stays in the history") {
  const policy_revision early{"shop.Cart", 2, 100, "alice", "a"}, late{"shop.Cart", 2, 200, "bob", "b"};
  const policy_revision old_version{"shop.Cart", 9, 50, "carol", "c"};
  policy_store store;
  CHECK(merge_into(store, {early, late}));
  CHECK(merge_into(store, {old_version}));
  CHECK_FALSE(merge_into(store, {old_version, late}));
  CHECK(store.history("shop.Cart") == std::vector{late, early, old_version});
  CHECK(store.current() == std::vector{late});
  CHECK(store.history("shop.Search").empty());

  for (std::uint64_t version = 3; version <= 20; ++version)
    merge_into(store, {make_revision("shop.Cart", version)});
  CHECK(store.history("shop.Cart").size() == max_policy_history);
  CHECK(store.history("shop.Cart").back().version == 11);
  CHECK_FALSE(merge_into(store, {late}));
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

TEST_CASE("adding a policy never evicts a service, and no version or time blocks it") {
  policy_store store;
  merge_into(store, make_revisions(max_policy_services, 1));
  CHECK(store.add({make_revision("a", 1)}).error().code == code::resource_exhausted);
  CHECK(store.add({make_revision("s7", 2)}));
  CHECK(merge_into(store, {{"s7", ~std::uint64_t{0}, 5000}}));
  CHECK(store.add({{"s7", 0, 4000, "ann", "", "signed"}}).error().code == code::failed_precondition);
  CHECK(store.add({{"s7", 0, 4000}}));
  CHECK(store.history("s7").front().wall_micros == 5001);
}

TEST_CASE("a malformed or oversized revision is counted and ignored") {
  const policy_revision largest{std::string(128, 's'),
                                ~std::uint64_t{0},
                                ~std::uint64_t{0},
                                std::string(max_policy_author_bytes, 'a'),
                                std::string(max_policy_text_bytes, '\0'),
                                std::string(max_policy_signature_bytes, ':')};
  CHECK(decode_revision(encode_revision(largest)).value() == largest);
  CHECK(encode_revision(largest).size() <= policy_store::max_entry_bytes);
  policy_store store;
  std::size_t rejections = 0;
  store.on_rejected = [&](const error&) { ++rejections; };
  for (const auto member : {&policy_revision::service, &policy_revision::author, &policy_revision::text,
                            &policy_revision::signature}) {
    auto oversized = largest;
    oversized.*member += 'x';
    CHECK_FALSE(merge_into(store, {oversized}));
  }
  const auto entry = encode_revision(make_revision("a", 1));
  for (std::size_t size = 0; size < entry.size(); ++size) store.merge({entry.substr(0, size)});
  CHECK(rejections == 4 + entry.size());
}

TEST_CASE("other signatures of the same revision cannot push older ones out of the history") {
  policy_store store;
  auto revision = make_revision("a", 1);
  merge_into(store, {revision});
  revision.signature = "another";
  CHECK_FALSE(merge_into(store, {revision}));
}

TEST_CASE("an empty policy precedes version 1 only if the history is complete") {
  policy_store store;
  merge_into(store, make_revisions(1, max_policy_history - 1));
  CHECK(revision_before(store.history("s0"), 1).value().text.empty());
  merge_into(store, {make_revision("s0", 0)});
  CHECK(revision_before(store.history("s0"), 1).value() == make_revision("s0", 0));
  merge_into(store, {make_revision("s0", max_policy_history)});
  CHECK_FALSE(revision_before(store.history("s0"), 1).has_value());
}

TEST_CASE("a revision has lost if a later one was not based on it, and is then no predecessor") {
  const policy_revision first{"a", 1, 10}, second{"a", 2, 20}, applied_alone{"a", 1, 30}, third{"a", 2, 40};
  policy_store store;
  merge_into(store, {first, second, applied_alone, third});
  CHECK(find_lost_revisions(store.history("a")) == std::vector{false, false, true, true});
  CHECK(revision_before(store.history("a"), 2).value() == applied_alone);
  CHECK(find_lost_revisions({applied_alone, first}) == std::vector{false, true});
}
