#include "upload_watch.hpp"

#include <chrono>

namespace troupe::load_balancing {

namespace {

// A fifth of a second in all, and far less than is kept for another replica.
constexpr std::uint64_t numbers = 100;
constexpr duration pause = 2ms;

}  // namespace

upload_watch::upload_watch(const node& from, unsigned senders) {
  for (unsigned i = 0; i < senders; ++i)
    senders_.emplace_back([this, work = from.client<bench::Work>()] {
      while (!over_) send(work);
    });
}

void upload_watch::send(const client<bench::Work>& to) {
  auto open = to.total().wait();
  for (std::uint64_t i = 1; open && i <= numbers; ++i) {
    if (!open.send([i](auto number) { number.setValue(i); }).wait()) break;
    std::this_thread::sleep_for(pause);
  }
  const auto answer = std::move(open).finish().wait();
  const std::lock_guard held(mutex_);
  ++seen_.uploads;
  if (answer) {
    seen_.wrong += answer->getCount() != numbers || answer->getSum() != numbers * (numbers + 1) / 2;
  } else if (seen_.failed++ == 0) {
    seen_.first_problem = answer.error().explain();
  }
}

const upload_watch::outcome& upload_watch::finish() {
  over_ = true;
  for (auto& each : senders_) each.join();
  senders_.clear();
  return seen_;
}

}  // namespace troupe::load_balancing
