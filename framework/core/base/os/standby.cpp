#include "base/os/standby.hpp"

namespace troupe::os {

void standby::start_watching() {
  {
    const std::lock_guard lock(mutex_);
    is_watching_ = true;
  }
  changed_.notify_one();
}

bool standby::wait_for_duty() {
  std::unique_lock lock(mutex_);
  is_ready_ = true;
  for (;;) {
    changed_.wait(lock, [this] { return is_watching_ || has_ended_; });
    const auto seen = changes_.load();
    if (changed_.wait_for(lock, check_interval, [this] { return has_ended_; })) return false;
    if (changes_.load() != seen) continue;
    if (seen % 2 == 0) {
      // `run_off_duty` writes `changes_` and then reads `is_watching_`, so one of the threads sees the other.
      is_watching_ = false;
      if (changes_.load() != seen) is_watching_ = true;
    } else if (auto expected = seen; changes_.compare_exchange_strong(expected, seen + 1)) {
      is_ready_ = false;
      return true;
    }
  }
}

void standby::end_duty() {
  {
    const std::lock_guard lock(mutex_);
    has_ended_ = true;
  }
  changed_.notify_one();
}

}  // namespace troupe::os
