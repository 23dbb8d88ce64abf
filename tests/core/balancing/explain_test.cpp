// Tests for `replica_set::explain`, which reports the score and state of each replica.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "balancing/replica_set.hpp"
#include "balancing/score.hpp"

using namespace troupe;
using namespace troupe::balancing;

namespace {

struct explain_fixture {
  explicit explain_fixture(std::uint64_t count) {
    for (std::uint64_t i = 0; i < count; ++i) {
      const auto added = replicas.add({.node = {100 + i},
                                       .name = "pay-" + std::to_string(i),
                                       .address = "127.0.0.1:" + std::to_string(i)});
      replicas.set_flag(added, health_flag::unreachable, false);
    }
  }
  void complete_call(replica_index i, outcome call_outcome) {
    replicas.on_attempt_start({.replica = i, .group = 0}, now);
    replicas.on_attempt_end(i, replicas.generation_of(i), {.started = now, .outcome = call_outcome}, now);
  }
  void eject(replica_index i) {
    for (int n = 0; n < 5; ++n) complete_call(i, outcome::failure);
  }
  std::vector<candidate> explain_all() const { return replicas.explain(0, now); }
  candidate entry_for(replica_index i) const {
    for (const auto& entry : explain_all())
      if (entry.node == replicas.info(i).node) return entry;
    FAIL("the explanation has no entry for this replica");
    return {};
  }
  std::string exclusion_reason(replica_index i) const { return entry_for(i).exclusion_reason; }

  time_point now{1000s};
  options settings;
  replica_set replicas{settings, 1, now};
};

}  // namespace

TEST_CASE("the explanation lists each replica by name and omits removed replicas") {
  explain_fixture fixture(3);
  fixture.replicas.remove(1);
  const auto entries = fixture.explain_all();
  REQUIRE(entries.size() == 2);
  CHECK(fixture.entry_for(2).name == "pay-2");
  CHECK(fixture.entry_for(2).address == "127.0.0.1:2");
  CHECK(explain_fixture(0).explain_all().empty());
}

TEST_CASE("the explanation has the inputs from which each term follows") {
  explain_fixture fixture(3);
  fixture.complete_call(1, outcome::failure);
  fixture.replicas.on_attempt_start({.replica = 1, .group = 0}, fixture.now);
  const auto entry = fixture.entry_for(1);
  const auto value_of = [&](score_term term) { return entry.terms[static_cast<std::size_t>(term)].value; };
  CHECK(entry.inputs.load >= 1);
  const double excess = entry.inputs.load - entry.inputs.median_load;
  CHECK(value_of(score_term::load) == doctest::Approx((1 + excess / (2 + excess)) / 2));
  CHECK(value_of(score_term::cost) ==
        doctest::Approx(entry.inputs.relative_cost / (1 + entry.inputs.relative_cost)));
  CHECK(entry.inputs.success_rate < 1);
  CHECK_FALSE(fixture.entry_for(0).inputs.is_measured);
}

TEST_CASE("an excluded replica has an exclusion reason and an eligible one has none") {
  explain_fixture fixture(5);
  fixture.replicas.set_flag(1, health_flag::unreachable, true);
  fixture.replicas.set_flag(2, health_flag::unreachable, true);
  fixture.replicas.set_flag(2, health_flag::outside_aperture, true);
  fixture.replicas.set_flag(3, health_flag::unresponsive, true);
  fixture.replicas.set_flag(4, health_flag::draining, true);
  CHECK(fixture.exclusion_reason(0).empty());
  CHECK(fixture.exclusion_reason(1).find("unreachable") == 0);
  CHECK(fixture.exclusion_reason(2).find("outside") == 0);
  CHECK(fixture.exclusion_reason(3).find("unresponsive") == 0);
  CHECK(fixture.exclusion_reason(4).find("draining") == 0);
}

TEST_CASE("the explanation shows the cause and end time of an ejection without changing its state") {
  explain_fixture fixture(5);
  for (replica_index i = 0; i < 5; ++i) fixture.complete_call(i, outcome::success);
  fixture.eject(2);
  CHECK(fixture.exclusion_reason(2).find("ejected: ") == 0);
  CHECK(fixture.entry_for(2).ejected_until > fixture.now);
  CHECK(fixture.entry_for(0).ejected_until == time_point{});
  fixture.now = fixture.entry_for(2).ejected_until;
  CHECK(fixture.exclusion_reason(2).find("probing: ") == 0);
  CHECK(fixture.entry_for(2).ejected_until == time_point{});
  CHECK(fixture.replicas.estimates(0).is_ejected(2));
}

TEST_CASE("the explanation marks an ejection as ignored if too few replicas would remain") {
  explain_fixture fixture(3);
  for (replica_index i = 0; i < 3; ++i) fixture.complete_call(i, outcome::success);
  fixture.eject(2);
  CHECK(fixture.exclusion_reason(2).find("ignored") == std::string::npos);
  for (const replica_index removed : {0u, 1u}) fixture.replicas.remove(removed);
  CHECK(fixture.exclusion_reason(2).find("ejected: ") == 0);
  CHECK(fixture.exclusion_reason(2).find("ignored") != std::string::npos);
}

TEST_CASE("entries are sorted best first and each score is the weighted sum of its terms") {
  explain_fixture fixture(4);
  for (replica_index i = 0; i < 4; ++i) fixture.complete_call(i, outcome::success);
  fixture.replicas.set_flag(0, health_flag::suspected, true);
  fixture.replicas.set_flag(1, health_flag::unresponsive, true);
  const auto entries = fixture.explain_all();
  REQUIRE(entries.size() == 4);
  CHECK(entries[2].name == "pay-0");
  CHECK(entries[3].name == "pay-1");
  for (const auto& entry : entries) {
    REQUIRE(entry.terms.size() == built_in_term_count);
    double sum = 0;
    for (const auto& weighted_term : entry.terms) sum += weighted_term.value * weighted_term.weight;
    CHECK(entry.score == doctest::Approx(sum));
  }
}

TEST_CASE("each entry has the replica's calls in flight and its share of recent picks") {
  explain_fixture fixture(3);
  CHECK(fixture.entry_for(0).share == 0);
  for (int i = 0; i < 3; ++i) fixture.replicas.on_attempt_start({.replica = 1, .group = 0}, fixture.now);
  fixture.complete_call(0, outcome::success);
  CHECK(fixture.entry_for(1).in_flight == 3);
  CHECK(fixture.entry_for(0).in_flight == 0);
  CHECK(fixture.entry_for(1).share == doctest::Approx(.75));
  CHECK(fixture.entry_for(0).share == doctest::Approx(.25));
  CHECK(fixture.entry_for(2).share == 0);
}
