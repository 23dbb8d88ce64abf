// Tests of how the server estimates the arrival times of requests that it reads in one batch.
#include "server/arrival_times.hpp"

#include <utility>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace std::chrono_literals;
using troupe::server::arrival_times;

namespace {

constexpr time_point start{100s};

/// The estimator for a connection on which one request has already arrived, at the time `start`. `sent` is
/// that request's send time in microseconds on the sender's clock.
struct arrival_fixture {
  explicit arrival_fixture(std::uint32_t sent) {
    CHECK(read_batch(0ms, 0ms, {sent}) == std::vector<duration>{0ms});
  }

  /// Simulates one socket read at `start + read_offset` that returns one request per element of `send_times`.
  /// The last bytes arrived `age` before the read. Returns the estimated arrival times relative to `start`.
  std::vector<duration> read_batch(duration read_offset, duration age,
                                   const std::vector<std::uint32_t>& send_times) {
    std::vector<duration> estimates;
    times.begin_batch(send_times.size(), start + read_offset, age);
    for (const auto send_time : send_times) {
      times.next_frame();
      estimates.push_back(times.estimate(send_time) - start);
    }
    return estimates;
  }

  arrival_times times;
};

using offsets = std::vector<duration>;

}  // namespace

TEST_CASE("requests in one batch are assumed to arrive at the intervals at which they were sent") {
  arrival_fixture fixture(5'000);
  CHECK(fixture.read_batch(12ms, 1ms, {7'000, 11'000, 16'000}) == offsets{2ms, 6ms, 11ms});
}

TEST_CASE("the send time is the arrival time if both processes share a clock") {
  arrival_times times;
  times.begin_batch(1, start, 0ms, arrival_times::clocks::shared);
  times.next_frame();
  CHECK(times.estimate(static_cast<std::uint32_t>(100'000'000 - 50)) == start - 50us);
  times.begin_batch(3, start + 12ms, 0ms, arrival_times::clocks::shared);
  for (const auto& [sent, expected] :
       {std::pair(100'003'000u, 3ms), {100'011'000u, 11ms}, {99'000'000u, 0ms}}) {
    times.next_frame();
    CHECK(times.estimate(sent) == start + expected);
  }
}

TEST_CASE("the last request of a batch gets the kernel's timestamp regardless of network latency") {
  arrival_fixture fixture(5'000);
  CHECK(fixture.read_batch(12ms, 1ms, {9'000}) == offsets{11ms});
  CHECK(fixture.read_batch(20ms, 0ms, {9'500, 10'000}) == offsets{12ms, 20ms});
}

TEST_CASE("the sender's clock may wrap around between two batches") {
  arrival_fixture fixture(~std::uint32_t{0} - 999);
  CHECK(fixture.read_batch(5ms, 0ms, {2'000, 4'000}) == offsets{3ms, 5ms});
}

TEST_CASE("an estimate lies between the previous read and the arrival of the last bytes") {
  arrival_fixture fixture(5'000);
  CHECK(fixture.read_batch(3ms, 0ms, {8'000}) == offsets{3ms});
  CHECK(fixture.read_batch(10ms, 2ms, {8'100, 90'000, 90'001}) == offsets{3100us, 8ms, 8ms});
  CHECK(fixture.read_batch(20ms, 0ms, {90'010, 99'000}) == offsets{10ms, 20ms});
}

TEST_CASE("all requests get the kernel's timestamp if there is no recent send time to compare with") {
  arrival_fixture fixture(0);
  CHECK(fixture.read_batch(10ms, 2ms, {0, 0}) == offsets{8ms, 8ms});
  CHECK(fixture.read_batch(20ms, 2ms, {7'000, 9'000}) == offsets{18ms, 18ms});
  CHECK(fixture.read_batch(5s, 1ms, {3'000'000, 3'000'001}) == offsets{4999ms, 4999ms});
}
