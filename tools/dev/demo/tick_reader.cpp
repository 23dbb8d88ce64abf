#include "tick_reader.hpp"

#include "feed.troupe.hpp"
#include "runtime/clock.hpp"

namespace troupe::demo {

tick_reader::tick_reader(const node& observer) : reader_([this, &observer] { read_stream(observer); }) {}

tick_reader::~tick_reader() {
  stopping_ = true;
  reader_.join();
}

tick_reader::status tick_reader::snapshot() const {
  const std::lock_guard lock(mutex_);
  return status_;
}

void tick_reader::read_stream(const node& observer) {
  try {
    auto ticks = observer.client<feed::Ticker>().watch("ACME", 0).wait();
    {
      const std::lock_guard lock(mutex_);
      status_.ticks.last_received = runtime::now();
    }
    while (const auto tick = ticks.next().wait()) {
      const std::lock_guard lock(mutex_);
      status_.ticks.record(tick->number, runtime::now());
      status_.replica = tick->from;
      if (stopping_) return;
    }
    const std::lock_guard lock(mutex_);
    status_.error = "the server closed the stream";
  } catch (const call_failed& failure) {
    const std::lock_guard lock(mutex_);
    status_.error = failure.error().explain();
  }
}

}  // namespace troupe::demo
