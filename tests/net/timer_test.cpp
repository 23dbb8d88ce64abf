#include "net/timer.hpp"

#include <vector>

#include "net/loop_fixture.hpp"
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

}  // namespace troupe::net
