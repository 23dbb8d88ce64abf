#include "net/timer.hpp"

#include <functional>
#include <future>
#include <memory>
#include <vector>

#include "core/net/loop_fixture.hpp"
#include "runtime/clock.hpp"

namespace troupe::net {

TEST_CASE("a timer fires once at the earliest of its deadlines") {
  loop_fixture fixture;
  std::vector<time_point> fire_times;
  timer alarm(fixture.loop(), [&] { fire_times.push_back(runtime::now()); });
  const auto start_time = runtime::now();
  fixture.on_loop([&] {
    alarm.start();
    alarm.fire_by(never);
    alarm.fire_by(start_time + 1h);
    alarm.fire_by(start_time + 30ms);
    alarm.fire_by(start_time + 40ms);
  });
  REQUIRE(fixture.eventually([&] { return fire_times.size() == 1; }));
  CHECK(fire_times[0] - start_time >= 30ms);
  fixture.on_loop([&] { alarm.fire_by(time_point{} - 5s); });
  REQUIRE(fixture.eventually([&] { return fire_times.size() == 2; }));
  fixture.on_loop([&] {
    alarm.stop();
    alarm.fire_by(start_time);
  });
  fixture.on_loop([] {});
  CHECK(fire_times.size() == 2);
}

TEST_CASE("a loop's busy time grows while it has work, and restarts once it has been idle") {
  loop_fixture fixture;
  auto& loop = fixture.loop();
  const time_point start{100s};
  std::promise<duration> measured;
  std::function<void(int)> work = [&](int jobs_left) {
    if (jobs_left == 0) return measured.set_value(loop.busy_time(start + 1s));
    loop.busy_time(start);
    loop.post([&, jobs_left] { work(jobs_left - 1); });
  };
  auto busy_time = measured.get_future();
  loop.post([&] { work(1000); });
  CHECK(busy_time.get() == 1s);
  CHECK(fixture.eventually([&] { return loop.busy_time(runtime::now()) == 0s; }));
}

TEST_CASE("delayed jobs run on the loop in the order of their due times, and never early") {
  loop_fixture fixture;
  std::vector<int> order;
  const auto start_time = runtime::now();
  const auto post_job = [&](int number, duration delay) {
    fixture.loop().post_at(start_time + delay, [&, number, delay] {
      CHECK(fixture.loop().is_current());
      CHECK(runtime::now() >= start_time + delay);
      order.push_back(number);
    });
  };
  fixture.on_loop([&] {
    post_job(0, 1h);
    post_job(3, 30ms);
    post_job(4, 30ms);
    post_job(2, 10ms);
    post_job(1, -5s);
    CHECK(order.empty());
  });
  REQUIRE(fixture.eventually([&] { return order.size() == 4; }));
  post_job(5, 60ms);  // This thread is not the loop's.
  REQUIRE(fixture.eventually([&] { return order.size() == 5; }));
  CHECK(order == std::vector{1, 2, 3, 4, 5});
}

TEST_CASE("a delayed job can post another") {
  loop_fixture fixture;
  bool has_run = false;
  auto& loop = fixture.loop();
  loop.post_at(runtime::now(), [&] { loop.post_at(runtime::now() + 5ms, [&] { has_run = true; }); });
  CHECK(fixture.eventually([&] { return has_run; }));
}

TEST_CASE("a loop that stops does not wait for its delayed jobs, and destroys them") {
  const auto run_count = std::make_shared<int>(0);
  event_loop loop;
  loop.post_at(runtime::now() + 1h, [run_count] { ++*run_count; });
  loop.post_at(never, [run_count] { ++*run_count; });
  loop.stop();
  CHECK(run_count.use_count() == 1);
  loop.post_at(runtime::now(), [run_count] { ++*run_count; });
  CHECK(*run_count == 0);
}

}  // namespace troupe::net
