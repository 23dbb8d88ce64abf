#include "open_loop_load.hpp"

#include <algorithm>
#include <chrono>

#include "runtime/clock.hpp"

namespace troupe::load {

namespace {

constexpr auto poll_interval = std::chrono::milliseconds(1);
constexpr duration drain_timeout = std::chrono::seconds(10);

}  // namespace

steady_load::steady_load(double per_second, call_starter start_call)
    : per_second_(per_second),
      start_call_(std::move(start_call)),
      records_(std::make_shared<recorder>()),
      thread_([this] { run(); }) {}

steady_load::~steady_load() {
  stop_sending();
  (void)wait_until_drained(drain_timeout);
}

void steady_load::stop_sending() {
  stopping_ = true;
  if (thread_.joinable()) thread_.join();
}

bool steady_load::wait_until_drained(duration timeout) const {
  const auto deadline = runtime::now() + timeout;
  while (records_->completed() < sent_.load()) {
    if (runtime::now() > deadline) return false;
    std::this_thread::sleep_for(poll_interval);
  }
  return true;
}

void steady_load::run() {
  const auto start_time = runtime::now();
  const auto interval = from_seconds(1 / per_second_);
  for (std::uint64_t number = 0; !stopping_;) {
    const auto due = start_time + interval * static_cast<duration::rep>(number);
    if (due > runtime::now()) {
      std::this_thread::sleep_for(std::min<duration>(due - runtime::now(), poll_interval));
      continue;
    }
    ++sent_;
    start_call_(number++, [records = records_, due](troupe::code code, const std::string& message) {
      records->add({due, runtime::now() - due, code}, message);
    });
  }
}

}  // namespace troupe::load
