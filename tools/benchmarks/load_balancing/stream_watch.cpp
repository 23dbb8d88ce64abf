#include "stream_watch.hpp"

#include <algorithm>
#include <load_generator/sequence.hpp>

#include "runtime/clock.hpp"

namespace troupe::load_balancing {

stream_watch::stream_watch(const node& from, unsigned streams, std::uint32_t per_second) {
  for (unsigned i = 0; i < streams; ++i)
    readers_.emplace_back([this, work = from.client<bench::Work>(), per_second] { read(work, per_second); });
}

void stream_watch::read(const client<bench::Work>& from, std::uint32_t per_second) {
  load::sequence own{.last = 0};
  std::string problem;
  try {
    auto numbers = from.count(per_second, 0).wait();
    own.at = runtime::now();
    while (!over_) {
      const auto number = numbers.next().wait();
      if (!number) break;
      own.came(number->getValue(), runtime::now());
    }
  } catch (const call_failed& broke) {
    problem = broke.error().explain();
  }
  const std::lock_guard held(mutex_);
  seen_.items += own.items;
  seen_.misplaced += own.misplaced;
  seen_.broken += !over_;
  seen_.longest_gap = std::max(seen_.longest_gap, own.longest_gap);
  if (seen_.first_problem.empty()) seen_.first_problem = problem;
}

const stream_watch::outcome& stream_watch::finish() {
  over_ = true;
  for (auto& each : readers_) each.join();
  readers_.clear();
  return seen_;
}

}  // namespace troupe::load_balancing
