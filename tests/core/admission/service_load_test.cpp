// Tests which methods of a service count as load for which others.
#include "admission/service_load.hpp"

#include <doctest/doctest.h>

namespace troupe::admission::load_test {

constexpr std::uint16_t get = 1, poll = 2;

struct load_fixture {
  load_fixture() { load.prepare(poll); }
  void add(std::uint16_t method, double work) { load.add({.method = method}, work); }
  void complete(std::uint16_t method, const rpc::time_spent& spent, int count = 1) {
    for (int i = 0; i < count; ++i)
      load.record({.work = 1, .concurrency = 1, .method = method}, spent, false, now += spent.total());
  }

  service_load load;
  time_point now{};
};

TEST_CASE_FIXTURE(load_fixture,
                  "a method that waits long is no load for a short one, until it stops waiting") {
  add(get, 2);
  add(poll, 20);
  complete(get, {.suspended = 80ms});
  CHECK(load.load_for(get) == 22);

  complete(poll, {.suspended = 8s});
  CHECK(load.load_for(get) == 2);
  CHECK(load.load_for(poll) == 22);

  complete(poll, {.suspended = 100ms}, 20);
  CHECK(load.load_for(get) == 22);
  add(poll, -20);
  CHECK(load.load_for(get) == 2);
}

TEST_CASE_FIXTURE(load_fixture, "a report has the times of the method that it names") {
  complete(get, {.executing = 10ms});
  complete(poll, {.executing = 500ms});
  CHECK(load.report(get, now).recent.service_time < 11ms);
  CHECK(load.report(poll, now).recent.service_time > 499ms);
  for (const std::uint16_t unknown : {no_method, std::uint16_t{60'000}})
    CHECK(load.report(unknown, now).recent.service_time == 0s);
}

TEST_CASE_FIXTURE(load_fixture, "other slow methods stay load for all methods") {
  SUBCASE("the only method") { complete(poll, {.suspended = 8s}); }
  SUBCASE("one of several that take similarly long") {
    complete(get, {.suspended = 3s});
    complete(poll, {.suspended = 8s});
  }
  SUBCASE("one that blocks its thread or queues") {
    complete(get, {.suspended = 80ms});
    complete(poll, {.queued = 8s, .executing = 8s});
  }
  SUBCASE("one that waits for less than two seconds") {
    complete(get, {});
    complete(poll, {.suspended = 1s});
  }
  SUBCASE("one whose calls have a cost") {
    complete(get, {});
    load.record({.work = 1, .method = poll, .has_cost = true}, {.suspended = 8s}, false, now);
  }
  add(poll, 5);
  CHECK(load.load_for(get) == load.total());
}

}  // namespace troupe::admission::load_test
