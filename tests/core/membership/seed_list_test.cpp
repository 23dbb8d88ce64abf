#include "membership/seed_list.hpp"

#include <deque>
#include <functional>
#include <future>
#include <mutex>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "core/runtime/eventually.hpp"

using namespace troupe;
using membership::seed_list;

namespace {

/// Stands in for the actor that owns the seed list. It queues finished lookups so that the test can apply
/// them on its own thread.
struct fake_owner {
  seed_list::lookup_listener listener() {
    return [this](seed_list::lookup outcome) {
      const std::lock_guard lock(mutex);
      finished.push_back(std::move(outcome));
    };
  }
  /// Applies the oldest finished lookup. Returns false if none is queued.
  bool apply_next(seed_list& seeds) {
    std::unique_lock lock(mutex);
    if (finished.empty()) return false;
    const auto next = std::move(finished.front());
    finished.pop_front();
    lock.unlock();
    seeds.finish_lookup(next);
    return true;
  }

  std::mutex mutex;
  std::deque<seed_list::lookup> finished;
};

endpoint endpoint_of(const std::string& text) { return *parse_endpoint(text); }

}  // namespace

TEST_CASE("seeds that are IP addresses resolve immediately without a DNS lookup") {
  fake_owner owner;
  int resolutions = 0;
  seed_list seeds(
      {"10.0.0.1:7000", "10.0.0.2:7000"},
      [](const std::string&) -> result<std::vector<endpoint>> {
        FAIL("an IP address must not trigger a DNS lookup");
        return error{};
      },
      [&](const seed_list::resolution&) { ++resolutions; });
  seeds.resolve(owner.listener());
  CHECK(resolutions == 1);
  CHECK(seeds.addresses() == std::vector{endpoint_of("10.0.0.1:7000"), endpoint_of("10.0.0.2:7000")});
  CHECK_FALSE(seeds.has_names());
}

TEST_CASE("a lookup that hangs delays neither the other seeds nor one that is added meanwhile") {
  fake_owner owner;
  std::promise<void> timeout;
  std::vector<seed_list::resolution> resolutions;
  seed_list seeds(
      {"nowhere:7000", "10.0.0.2:7000"},
      [timed_out = timeout.get_future().share()](const std::string& name) -> result<std::vector<endpoint>> {
        if (name == "here:7000") return std::vector{endpoint_of("10.0.0.9:7000")};
        timed_out.wait();
        return error{code::not_found, name + " does not resolve"};
      },
      [&](const seed_list::resolution& resolved) { resolutions.push_back(resolved); });
  CHECK(seeds.has_names());
  seeds.resolve(owner.listener());
  seeds.resolve(owner.listener());  // ignored, because the lookup is in flight
  REQUIRE(resolutions.size() == 1);
  CHECK(resolutions[0].added.empty());
  CHECK(seeds.addresses() == std::vector{endpoint_of("10.0.0.2:7000")});
  seeds.record_failure(endpoint_of("10.0.0.2:7000"), {code::unavailable, "connection refused"});
  CHECK_FALSE(seeds.join_error());  // The name may still resolve to a live seed.

  seeds.add({"here:7000", "10.0.0.3:7000"});
  seeds.resolve(owner.listener());
  CHECK(resolutions.back().added == std::vector{endpoint_of("10.0.0.3:7000")});
  REQUIRE(test::eventually([&] { return owner.apply_next(seeds); }));
  CHECK(resolutions.back().added == std::vector{endpoint_of("10.0.0.9:7000")});

  timeout.set_value();
  REQUIRE(test::eventually([&] { return owner.apply_next(seeds); }));
  CHECK(resolutions.back().error == "nowhere:7000 does not resolve");
  CHECK_FALSE(resolutions.back().changed);
  CHECK(seeds.addresses().size() == 3);
  CHECK_FALSE(owner.apply_next(seeds));
}

TEST_CASE("a failed lookup keeps the previous addresses") {
  fake_owner owner;
  bool is_resolvable = true;
  seed_list seeds(
      {"here:7000"},
      [&](const std::string&) -> result<std::vector<endpoint>> {
        if (is_resolvable) return std::vector{endpoint_of("10.0.0.9:7000")};
        return error{code::not_found, "gone"};
      },
      [](const seed_list::resolution&) {});
  seeds.resolve(owner.listener());
  REQUIRE(test::eventually([&] { return owner.apply_next(seeds); }));
  is_resolvable = false;
  seeds.resolve(owner.listener());
  REQUIRE(test::eventually([&] { return owner.apply_next(seeds); }));
  CHECK(seeds.addresses() == std::vector{endpoint_of("10.0.0.9:7000")});
}

TEST_CASE("the join fails once every distinct seed address has failed") {
  fake_owner owner;
  seed_list seeds(
      {"here:7000", "10.0.0.9:7000", "10.0.0.9:7000"},
      [](const std::string&) -> result<std::vector<endpoint>> {
        return std::vector{endpoint_of("10.0.0.9:7000")};
      },
      [](const seed_list::resolution&) {});
  seeds.resolve(owner.listener());
  REQUIRE(test::eventually([&] { return owner.apply_next(seeds); }));
  CHECK_FALSE(seeds.join_error());
  seeds.record_failure(endpoint_of("10.0.0.9:7000"), {code::unauthenticated, "wrong cluster key"});
  REQUIRE(seeds.join_error());
  CHECK(seeds.join_error()->message == "10.0.0.9:7000 rejected this node: wrong cluster key");
}

TEST_CASE("the join error is unavailable until every seed has rejected this node") {
  fake_owner owner;
  seed_list seeds({"10.0.0.8:7000", "10.0.0.9:7000"}, {}, [](const seed_list::resolution&) {});
  seeds.resolve(owner.listener());
  seeds.record_failure(endpoint_of("10.0.0.8:7000"), {code::unauthenticated, "the peer does not use TLS"});
  seeds.record_failure(endpoint_of("10.0.0.9:7000"), {code::unavailable, "connection refused"});
  REQUIRE(seeds.join_error());
  CHECK(seeds.join_error()->code == code::unavailable);
  seeds.record_failure(endpoint_of("10.0.0.9:7000"), {code::unauthenticated, "the peer does not use TLS"});
  CHECK(seeds.join_error()->code == code::unauthenticated);
}

TEST_CASE("the seed list drops duplicates and keeps the newest seeds if it is full") {
  fake_owner owner;
  seed_list seeds({"10.0.0.1:1"}, nullptr, [](const seed_list::resolution&) {});
  const auto& found = seeds.addresses();
  std::vector<std::string> many_seeds;
  for (std::size_t i = 0; i < seed_list::max_seeds; ++i)
    many_seeds.push_back("10.0.0.2:" + std::to_string(i + 1));
  seeds.add(many_seeds);
  seeds.add({many_seeds[5]});
  seeds.resolve(owner.listener());
  REQUIRE(found.size() == seed_list::max_seeds);
  CHECK(found.front() == endpoint_of(many_seeds[0]));
  CHECK(found.back() == endpoint_of(many_seeds[5]));
}

TEST_CASE("seed names are resolved at the normal period unless contact with the cluster is lost") {
  const time_point started{};
  // Never having had contact with another member, as in a single-node cluster, does not count as losing it.
  for (const bool has_contact : {true, false}) {
    membership::resolve_schedule schedule;
    CHECK(schedule.next(1s, 30s) == never);
    schedule.lookup_finished(false, started);
    CHECK(schedule.next(1s, 30s) == started + 1s);
    schedule.set_contact(has_contact, started);
    schedule.lookup_started();
    CHECK(schedule.next(1s, 30s) == never);
    schedule.lookup_finished(true, started + 1s);
    CHECK(schedule.next(1s, 30s) == started + 31s);
  }
}

TEST_CASE("seed names are resolved immediately after contact with all members is lost") {
  membership::resolve_schedule schedule;
  const time_point started{};
  schedule.set_contact(true, started);
  schedule.lookup_finished(true, started);
  auto now = started + 10s;
  schedule.set_contact(false, now);
  CHECK(schedule.next(1s, 30s) <= now);
  schedule.lookup_finished(true, now);
  CHECK(schedule.next(1s, 30s) == now + 1s);

  SUBCASE("the interval then backs off to the normal period") {
    for (int lookup = 0; lookup < 25; ++lookup) {
      now = schedule.next(1s, 30s);
      schedule.set_contact(false, now);
      schedule.lookup_finished(true, now);
    }
    CHECK(schedule.next(1s, 30s) == now + 30s);
  }
  SUBCASE("the normal period applies again once a member is reached") {
    schedule.set_contact(true, now);
    CHECK(schedule.next(1s, 30s) == now + 30s);
  }
}
