// Tests that picking a replica and recording the outcome do not allocate. This file replaces the global
// `operator new` to count allocations.
#include <cstdlib>
#include <new>

#include <doctest/doctest.h>

#include "core/balancing/replica_set_fixture.hpp"
#include "support/policy_kinds.hpp"

namespace {

std::size_t allocations = 0;

}  // namespace

void* operator new(std::size_t size) {
  ++allocations;
  if (void* const memory = std::malloc(size > 0 ? size : 1)) return memory;
  throw std::bad_alloc();
}
void* operator new(std::size_t size, const std::nothrow_t&) noexcept {
  ++allocations;
  return std::malloc(size > 0 ? size : 1);
}
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }

namespace {

using namespace troupe;
using namespace troupe::balancing;
using namespace troupe::balancing::test;

/// Simulates calls through the load balancer, and returns the number of heap allocations that they cause.
/// Each round is a plain call, a retry, and a call with an affinity key.
std::size_t count_allocations(replica_set_fixture& fixture, int rounds) {
  const std::size_t before = allocations;
  const rpc::load_report load = make_load_report(2, 1, 1ms);
  const auto run_call = [&](const pick_args& args) {
    const auto picked = fixture.replicas.pick(*fixture.pick_policy, args, fixture.random, fixture.now);
    if (!picked) return;
    const time_point started = fixture.now;
    fixture.replicas.on_attempt_start(*picked, fixture.now);
    if (const auto target = fixture.replicas.next_probe_target(fixture.random, fixture.now))
      fixture.replicas.on_probe_response(*target, fixture.replicas.generation_of(*target), load, fixture.now);
    fixture.now += 300us;
    fixture.end_attempt(*picked, started, outcome::success, &load);
  };
  const replica_index tried[] = {0, 1};
  pick_args retry;
  retry.tried = tried;
  for (int i = 0; i < rounds; ++i)
    for (const auto& call_args : {pick_args{}, retry, args_with_key(77)}) run_call(call_args);
  return allocations - before;
}

}  // namespace

TEST_CASE("picks and responses do not allocate after the first call to a method" *
          doctest::test_suite("slow")) {
  for (const std::uint32_t count : {10u, 1000u}) {
    CAPTURE(count);
    replica_set_fixture fixture(count);
    fixture.warm_up();
    count_allocations(fixture, 1);
    REQUIRE(allocations > 0);  // Proves that the counting `operator new` is in use.
    CHECK(count_allocations(fixture, 3000) == 0);
  }
}

TEST_CASE("no policy allocates after it has warmed up") {
  for (const auto kind : policy_kinds()) {
    CAPTURE(to_string(kind));
    replica_set_fixture fixture(10, kind);
    fixture.warm_up();
    count_allocations(fixture, 1000);
    CHECK(count_allocations(fixture, 3000) == 0);
  }
}
