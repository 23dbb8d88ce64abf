// Tests for `score_cache`, which keeps the eligible replicas and their scores between picks.
#include "balancing/score_cache.hpp"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "balancing/replica_table.hpp"
#include "balancing/stats/service_stats.hpp"
#include "core/balancing/replica_set_fixture.hpp"

using namespace troupe;
using namespace troupe::balancing;

namespace {

using indices = std::vector<replica_index>;

/// A score cache over reachable replicas that have no statistics yet.
struct score_cache_fixture {
  explicit score_cache_fixture(std::uint32_t count) {
    for (std::uint32_t i = 0; i < count; ++i) add_replica();
  }
  replica_index add_replica() {
    const auto i = table.add({.node = {100 + table.size()}});
    stats.add(i);
    set_flag(i, health_flag::unreachable, false);
    return i;
  }
  void set_flag(replica_index i, health_flag flag, bool value = true) {
    table.set_flag(i, flag, value);
    cache.invalidate_all();
  }
  replica_estimates estimates() { return {settings, table, stats, stats.prepare_pick(0, now)}; }
  void rebuild() {
    const auto current = estimates();
    for (replica_index i = 0; i < table.size(); ++i)
      if (!table.has_flag(i, health_flag::unreachable)) stats.outliers(0).expire_ejection(i, now);
    cache.rebuild(current,
                  {stats.for_group(0).outliers().version(), stats.for_group(0).outliers().next_expiry(now)});
  }
  void eject(replica_index i) {
    for (int n = 0; n < 5; ++n) {
      stats.on_attempt_start({.replica = i}, now);
      stats.on_attempt_end(i, {.started = now, .outcome = outcome::failure}, now);
    }
  }
  indices rebuild_and_list() {
    rebuild();
    return {cache.eligible().begin(), cache.eligible().end()};
  }
  bool is_valid() {
    const auto seconds = estimates().baseline().now_seconds;
    return cache.is_valid(seconds, stats.for_group(0).outliers().version(), now);
  }
  float score(replica_index i) const { return cache.score(i); }
  indices eligible_for(const pick_args& args) {
    indices eligible{77};  // `filter_eligible` must overwrite this stale content.
    filter_eligible(estimates(), args, eligible);
    return eligible;
  }

  time_point now{1000s};
  options settings;
  replica_table table;
  service_stats stats{settings, 1, now};
  score_cache cache{pick_args{}};
};

/// Picks the lowest score, after showing the candidates to `inspect`.
struct inspecting_policy final : policy {
  std::string_view name() const override { return "inspecting"; }
  pick_result pick(const candidates& replicas, const pick_args&, random_source& random) override {
    inspect(replicas);
    return replicas.pick_lowest(random);
  }
  std::function<void(const candidates&)> inspect = [](const candidates&) {};
};

/// Every fifth replica is a canary, and two of three replicas are in the subset `with_method`.
struct upgrade_fixture : test::replica_set_fixture {
  explicit upgrade_fixture(std::uint32_t count) : replica_set_fixture(count) {
    pick_policy = std::make_unique<inspecting_policy>();
    warm_up();
    for (replica_index i = 0; i < count; ++i) {
      stable_fits.push_back(i % 5 == 0 ? version_fit::other_canary : version_fit::chosen);
      canary_fits.push_back(i % 5 == 0 ? version_fit::chosen : version_fit::stable);
      if (i % 3 != 1) with_method.push_back(i);
    }
  }
  void on_pick(std::function<void(const candidates&)> inspect) {
    static_cast<inspecting_policy&>(*pick_policy).inspect = std::move(inspect);
  }

  std::vector<version_fit> stable_fits, canary_fits;
  indices with_method;
};

}  // namespace

TEST_CASE("the cache lists reachable replicas in ascending order and excludes all others") {
  score_cache_fixture fixture(5);
  fixture.set_flag(1, health_flag::unreachable);
  fixture.set_flag(3, health_flag::unreachable);
  CHECK(fixture.rebuild_and_list() == indices{0, 2, 4});
  CHECK(fixture.score(0) != excluded_score);
  CHECK(fixture.score(1) == excluded_score);
  fixture.set_flag(0, health_flag::unreachable);
  CHECK(fixture.rebuild_and_list() == indices{2, 4});
  CHECK(fixture.score(0) == excluded_score);
  for (replica_index i = 0; i < 5; ++i) fixture.set_flag(i, health_flag::unreachable);
  CHECK(fixture.rebuild_and_list().empty());
  CHECK(fixture.cache.scores().empty());
}

TEST_CASE("unresponsive replicas are listed only as a fallback and draining ones only after those") {
  score_cache_fixture fixture(3);
  fixture.set_flag(0, health_flag::draining);
  fixture.set_flag(1, health_flag::unresponsive);
  CHECK(fixture.rebuild_and_list() == indices{2});
  fixture.set_flag(2, health_flag::unreachable);
  CHECK(fixture.rebuild_and_list() == indices{1});
  fixture.set_flag(1, health_flag::unreachable);
  CHECK(fixture.rebuild_and_list() == indices{0});
}

TEST_CASE("a replica stays in the eligible list if it is only suspected or without load probes") {
  score_cache_fixture fixture(3);
  fixture.set_flag(0, health_flag::suspected);
  fixture.set_flag(2, health_flag::no_load_probes);
  CHECK(fixture.rebuild_and_list() == indices{0, 1, 2});
}

TEST_CASE("the cache is valid until a replica or an ejection changes or a second passes without a pick") {
  score_cache_fixture fixture(3);
  CHECK_FALSE(fixture.is_valid());  // The cache has not been built yet.
  fixture.rebuild();
  CHECK(fixture.is_valid());
  SUBCASE("adding a replica invalidates the cache") { fixture.add_replica(); }
  SUBCASE("an ejection invalidates the cache") { fixture.eject(1); }
  SUBCASE("the end of an ejection invalidates the cache") {
    fixture.eject(1);
    CHECK(fixture.rebuild_and_list() == indices{0, 2});
    const auto ejection_end = fixture.stats.for_group(0).outliers().next_expiry(fixture.now);
    while (fixture.now + 500ms < ejection_end) {
      fixture.now += 500ms;
      CHECK(fixture.is_valid());
      fixture.cache.refresh(fixture.estimates());
    }
    fixture.now = ejection_end;
  }
  SUBCASE("more than a second without a refresh invalidates the cache") {
    fixture.now += 1s;
    CHECK(fixture.is_valid());
    fixture.now += 1ms;
  }
  CHECK_FALSE(fixture.is_valid());
  fixture.rebuild();
  CHECK(fixture.is_valid());
}

TEST_CASE("the expired ejection of an unreachable replica does not invalidate the cache") {
  score_cache_fixture fixture(3);
  fixture.eject(1);
  fixture.set_flag(1, health_flag::unreachable);
  fixture.now += 1min;
  CHECK(fixture.rebuild_and_list() == indices{0, 2});
  CHECK(fixture.is_valid());
  fixture.set_flag(1, health_flag::unreachable, false);
  CHECK(fixture.rebuild_and_list() == indices{0, 1, 2});
}

TEST_CASE("a refresh recomputes invalidated scores and keeps all others") {
  score_cache_fixture fixture(3);
  fixture.rebuild();
  const auto before = fixture.score(0);
  for (replica_index i = 0; i < 3; ++i) fixture.stats.on_attempt_start({.replica = i}, fixture.now);
  fixture.cache.invalidate(1);
  fixture.cache.invalidate(1);
  fixture.cache.refresh(fixture.estimates());
  CHECK(fixture.score(0) == before);
  const forecast expected = fixture.estimates().forecast_of(1);
  CHECK(fixture.cache.forecast_of(1).cost == expected.cost);
  CHECK(fixture.score(1) == fixture.estimates().computed_score(1, expected));
  CHECK(fixture.score(1) != before);
  CHECK(fixture.score(2) == before);
}

TEST_CASE("invalidating the score of an ineligible replica leaves it excluded") {
  score_cache_fixture fixture(2);
  fixture.set_flag(1, health_flag::unreachable);
  fixture.rebuild();
  fixture.cache.invalidate(1);
  fixture.cache.refresh(fixture.estimates());
  CHECK(fixture.score(1) == excluded_score);
}

TEST_CASE("all scores are recomputed in rotation within the maximum score age") {
  score_cache_fixture fixture(100);
  fixture.rebuild();
  const auto before = fixture.score(0);
  for (replica_index i = 0; i < 100; ++i) fixture.stats.on_attempt_start({.replica = i}, fixture.now);
  const auto count_stale_scores = [&] {
    std::size_t count = 0;
    for (const auto i : fixture.cache.eligible()) count += fixture.score(i) == before ? 1 : 0;
    return count;
  };
  const auto until = fixture.now + score_cache::max_score_age;
  fixture.now += score_cache::max_score_age / 10;
  fixture.cache.refresh(fixture.estimates());
  CHECK(count_stale_scores() > 80);
  while (fixture.now <= until) {
    fixture.now += score_cache::max_score_age / 10;
    fixture.cache.refresh(fixture.estimates());
  }
  CHECK(count_stale_scores() == 0);
}

TEST_CASE("a pinned node or a subset restricts the eligible replicas and keeps them in ascending order") {
  score_cache_fixture fixture(6);
  fixture.set_flag(2, health_flag::unreachable);
  CHECK(fixture.eligible_for({}) == indices{0, 1, 3, 4, 5});
  CHECK(fixture.eligible_for({.pinned_node = fixture.table.info(4).node}) == indices{4});
  CHECK(fixture.eligible_for({.pinned_node = fixture.table.info(2).node}).empty());
  CHECK(fixture.eligible_for({.pinned_node = {12345}}).empty());
  const indices subset{1, 2, 5};
  CHECK(fixture.eligible_for({.subset = subset}) == indices{1, 5});
}

TEST_CASE("already tried replicas are eligible only as a fallback and only if reuse is allowed") {
  score_cache_fixture fixture(3);
  const indices two_replicas{0, 2};
  const indices all_replicas{0, 1, 2};
  CHECK(fixture.eligible_for({.tried = two_replicas}) == indices{1});
  CHECK(fixture.eligible_for({.tried = all_replicas}) == indices{0, 1, 2});
  CHECK(fixture.eligible_for({.tried = all_replicas, .reuse_tried = pick_args::reuse_policy::no}).empty());
  fixture.set_flag(1, health_flag::unresponsive);
  CHECK(fixture.eligible_for({.tried = two_replicas}) == indices{1});
  fixture.set_flag(1, health_flag::draining);
  CHECK(fixture.eligible_for({.tried = two_replicas}) == indices{0, 2});
  CHECK(fixture.eligible_for({.tried = two_replicas, .reuse_tried = pick_args::reuse_policy::no}) ==
        indices{1});
}

TEST_CASE("cached picks agree with a scan of all replicas while versions and methods alternate") {
  for (const std::uint32_t count : {6u, 200u}) {
    CAPTURE(count);
    upgrade_fixture fixture(count);
    indices offered, scanned;
    float lowest = 0;
    fixture.on_pick([&](const candidates& replicas) {
      offered.assign(replicas.begin(), replicas.end());
      lowest = excluded_score;
      for (const replica_index i : replicas) lowest = std::min(lowest, replicas.score(i));
    });
    random_source random(count);
    for (int step = 0; step < 3000; ++step) {
      constexpr health_flag flags[] = {health_flag::unreachable, health_flag::draining,
                                       health_flag::unresponsive};
      if (random.below(20) == 0)
        fixture.replicas.set_flag(random.below(count), flags[random.below(3)], random.below(4) == 0);
      pick_args args;
      if (random.below(2) == 0) args.subset = fixture.with_method;
      args.version_fits = random.below(4) == 0 ? fixture.canary_fits : fixture.stable_fits;
      offered.clear();
      const auto picked = fixture.replicas.pick(*fixture.pick_policy, args, random, fixture.now);
      filter_eligible(fixture.estimates(), args, scanned);
      REQUIRE(picked.has_value() == !scanned.empty());
      if (!picked) continue;
      REQUIRE(std::ranges::binary_search(scanned, picked->replica));
      if (scanned.size() > 1) {
        REQUIRE(offered == scanned);
        REQUIRE(picked->score <= lowest + options{}.score_tolerance + 1e-6);
      }
      const time_point started = fixture.now;
      fixture.replicas.on_attempt_start(*picked, started);
      fixture.now += 5ms;
      const bool fails = picked->replica < count / 3 && step < 2000;
      fixture.end_attempt(*picked, started, fails ? outcome::failure : outcome::success);
    }
  }
}

TEST_CASE("a pick reads the subset and the version fits again only after a replica has changed") {
  upgrade_fixture fixture(30);
  const pick_args args{.subset = fixture.with_method, .version_fits = fixture.canary_fits};
  CHECK(fixture.pick(args).candidates == 4);
  fixture.canary_fits[2] = version_fit::chosen;
  CHECK(fixture.pick(args).candidates == 4);
  fixture.replicas.update_info(2, fixture.replicas.info(2));
  CHECK(fixture.pick(args).candidates == 5);
}

TEST_CASE("a pick during a canary release recomputes one score regardless of the number of replicas") {
  for (const std::uint32_t count : {10u, 1000u}) {
    CAPTURE(count);
    upgrade_fixture fixture(count);
    std::vector<float> scores(count);
    int changed_scores = 0;
    fixture.on_pick([&](const candidates& replicas) {
      for (const replica_index i : replicas)
        changed_scores += std::exchange(scores[i], replicas.score(i)) != replicas.score(i);
    });
    const auto call_both_versions = [&] {
      for (const auto* fits : {&fixture.stable_fits, &fixture.canary_fits}) {
        fixture.settings().weight.load += .001;  // Every recomputed score now differs from the cached one.
        fixture.end_attempt(fixture.begin_attempt({.version_fits = *fits}), fixture.now);
      }
    };
    call_both_versions();
    changed_scores = 0;
    for (int round = 0; round < 50; ++round) call_both_versions();
    CHECK(changed_scores == 100);
  }
}
