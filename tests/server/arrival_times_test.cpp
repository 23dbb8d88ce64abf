// How old the requests are that a busy server reads at once.
#include "server/arrival_times.hpp"

#include <utility>
#include <vector>

#include <doctest/doctest.h>

using namespace troupe;
using namespace std::chrono_literals;
using troupe::server::arrival_times;

namespace {

constexpr time_point start{100s};

/// A link by which one request has come at once, sent at `sent`.
struct link_of_one {
  explicit link_of_one(std::uint32_t sent) { CHECK(read(0ms, 0ms, {sent}) == std::vector<duration>{0ms}); }

  /// After how long they came that are read then, the last bytes `age` before.
  std::vector<duration> read(duration after, duration age, const std::vector<std::uint32_t>& sent) {
    std::vector<duration> came;
    times.read(sent.size(), start + after, age);
    for (const auto each : sent) {
      times.next();
      came.push_back(times.of(each) - start);
    }
    return came;
  }

  arrival_times times;
};

using came = std::vector<duration>;

}  // namespace

TEST_CASE("requests that are read at once came as far apart as they were sent") {
  link_of_one link(5'000);
  CHECK(link.read(12ms, 1ms, {7'000, 11'000, 16'000}) == came{2ms, 6ms, 11ms});
}

TEST_CASE("on one machine each came when it was sent") {
  arrival_times times;
  times.read(1, start, 0ms, arrival_times::clocks::shared);
  times.next();
  CHECK(times.of(static_cast<std::uint32_t>(100'000'000 - 50)) == start - 50us);
  times.read(3, start + 12ms, 0ms, arrival_times::clocks::shared);
  for (const auto& [sent, when] : {std::pair(100'003'000u, 3ms), {100'011'000u, 11ms}, {99'000'000u, 0ms}}) {
    times.next();
    CHECK(times.of(sent) == start + when);
  }
}

TEST_CASE("the last one came when the kernel says, however long its way was") {
  link_of_one link(5'000);
  CHECK(link.read(12ms, 1ms, {9'000}) == came{11ms});
  CHECK(link.read(20ms, 0ms, {9'500, 10'000}) == came{12ms, 20ms});
}

TEST_CASE("the sender's clock may begin anew in between") {
  link_of_one link(~std::uint32_t{0} - 999);
  CHECK(link.read(5ms, 0ms, {2'000, 4'000}) == came{3ms, 5ms});
}

TEST_CASE("nothing came before the look at the link before, nor after the last bytes") {
  link_of_one link(5'000);
  CHECK(link.read(3ms, 0ms, {8'000}) == came{3ms});
  CHECK(link.read(10ms, 2ms, {8'100, 90'000, 90'001}) == came{3100us, 8ms, 8ms});
  CHECK(link.read(20ms, 0ms, {90'010, 99'000}) == came{10ms, 20ms});
}

TEST_CASE("where the sender does not tell, or has long been silent, they came when the last of them did") {
  link_of_one link(0);
  CHECK(link.read(10ms, 2ms, {0, 0}) == came{8ms, 8ms});
  CHECK(link.read(20ms, 2ms, {7'000, 9'000}) == came{18ms, 18ms});
  CHECK(link.read(5s, 1ms, {3'000'000, 3'000'001}) == came{4999ms, 4999ms});
}
