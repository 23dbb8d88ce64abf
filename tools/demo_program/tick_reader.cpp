#include "tick_reader.hpp"

#include "feed.troupe.hpp"
#include "runtime/clock.hpp"

namespace troupe::demo {

tick_reader::tick_reader(const node& by) : reader_([this, &by] { read(by); }) {}

tick_reader::~tick_reader() {
  over_ = true;
  reader_.join();
}

tick_reader::seen tick_reader::look() const {
  const std::lock_guard held(mutex_);
  return seen_;
}

void tick_reader::read(const node& by) {
  try {
    auto ticks = by.client<feed::Ticker>().watch("ACME", 0).wait();
    seen_.ticks.at = runtime::now();
    while (const auto tick = ticks.next().wait()) {
      const std::lock_guard held(mutex_);
      seen_.ticks.came(tick->getNumber(), runtime::now());
      seen_.from = tick->getFrom().cStr();
      if (over_) return;
    }
    const std::lock_guard held(mutex_);
    seen_.problem = "its service ended it";
  } catch (const call_failed& broke) {
    const std::lock_guard held(mutex_);
    seen_.problem = broke.error().explain();
  }
}

}  // namespace troupe::demo
