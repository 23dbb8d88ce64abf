// Tests for deterministic subsetting (the aperture). Each router (client-side load balancer) uses only a
// contiguous window of the replica list.
#include "balancing/aperture.hpp"

#include <algorithm>
#include <set>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

using namespace troupe;
using namespace troupe::balancing;

namespace {

struct topology {
  std::uint32_t replicas, routers, subset_size;
};

/// Returns hand-picked edge cases and 60 random topologies.
std::vector<topology> make_topologies() {
  std::vector<topology> topologies = {{1, 1, 256},   {300, 1, 256},   {300, 3, 256},   {1000, 1000, 20},
                                      {1000, 7, 64}, {10, 1000, 256}, {997, 101, 251}, {10'000, 400, 256}};
  random_source random(1);
  for (int i = 0; i < 60; ++i)
    topologies.push_back({1 + random.below(700), 1 + random.below(300), 1 + random.below(300)});
  return topologies;
}

std::vector<std::uint32_t> count_routers_per_replica(const topology& shape) {
  std::vector<std::uint32_t> router_counts(shape.replicas);
  for (std::uint32_t rank = 0; rank < shape.routers; ++rank) {
    const aperture window(shape.replicas, {rank, shape.routers}, shape.subset_size);
    for (std::uint32_t n = 0; n < shape.replicas; ++n) router_counts[n] += window.includes(n);
  }
  return router_counts;
}

/// Returns ids for the replicas in `window` that can be compared before and after a replica is removed. An id
/// is the replica's position before the removal. `removed` is the position of the removed replica, or the
/// replica count if none was removed.
std::set<std::uint32_t> replica_ids(const aperture& window, std::uint32_t removed) {
  std::set<std::uint32_t> ids;
  for (std::uint32_t n = 0; ids.size() < window.size(); ++n)
    if (window.includes(n)) ids.insert(n + (n >= removed ? 1 : 0));
  return ids;
}

}  // namespace

TEST_CASE("a window has at least the requested size and includes exactly that many replicas") {
  for (const auto& shape : make_topologies()) {
    CAPTURE(shape.replicas);
    CAPTURE(shape.routers);
    CAPTURE(shape.subset_size);
    for (const std::uint32_t rank : {0u, shape.routers / 2, shape.routers - 1}) {
      const aperture window(shape.replicas, {rank, shape.routers}, shape.subset_size);
      CHECK(window.size() >= std::min(shape.subset_size, shape.replicas));
      CHECK(window.size() <= shape.replicas);
      std::uint32_t included = 0;
      for (std::uint32_t position = 0; position < shape.replicas; ++position)
        included += window.includes(position);
      CHECK(included == window.size());
    }
  }
}

TEST_CASE("every replica is used by at least one router and the router counts differ by at most one") {
  for (const auto& shape : make_topologies()) {
    CAPTURE(shape.replicas);
    CAPTURE(shape.routers);
    CAPTURE(shape.subset_size);
    const auto router_counts = count_routers_per_replica(shape);
    const auto [min_count, max_count] = std::minmax_element(router_counts.begin(), router_counts.end());
    CHECK(*min_count >= 1);
    CHECK(*max_count - *min_count <= 1);
  }
}

TEST_CASE("removing a replica adds or drops at most two other replicas in any window" *
          doctest::test_suite("slow")) {
  for (const auto& shape : make_topologies()) {
    if (shape.replicas < 2) continue;
    CAPTURE(shape.replicas);
    CAPTURE(shape.routers);
    CAPTURE(shape.subset_size);
    for (const std::uint32_t removed : {0u, shape.replicas / 3, shape.replicas - 1}) {
      for (std::uint32_t rank = 0; rank < shape.routers; ++rank) {
        const aperture before(shape.replicas, {rank, shape.routers}, shape.subset_size);
        const aperture after(shape.replicas - 1, {rank, shape.routers}, shape.subset_size);
        const auto ids_before = replica_ids(before, shape.replicas);
        const auto ids_after = replica_ids(after, removed);
        const auto is_member_of = [](const std::set<std::uint32_t>& ids) {
          return [&ids](std::uint32_t id) { return ids.count(id) != 0; };
        };
        const auto kept = std::count_if(ids_before.begin(), ids_before.end(), is_member_of(ids_after));
        const auto lost =
            static_cast<long>(ids_before.size()) - kept - (ids_before.count(removed) != 0 ? 1 : 0);
        const auto gained = static_cast<long>(ids_after.size()) - kept;
        REQUIRE(lost <= 2);
        REQUIRE(gained <= 2);
      }
    }
  }
}

TEST_CASE(
    "a window covers all replicas in the cluster if they all fit, subsetting is disabled, or there is only "
    "one router") {
  CHECK(aperture(200, {3, 50}, 256).size() == 200);
  CHECK(aperture(5000, {3, 50}, 0).size() == 5000);
  CHECK(aperture(5000, {0, 1}, 256).size() == 5000);
  CHECK(aperture(0, {0, 1}, 256).size() == 0);
}
