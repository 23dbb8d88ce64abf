#include "net/standby.hpp"

#include <sys/timerfd.h>
#include <unistd.h>

namespace troupe::net {

void standby::set_timer(duration interval) {
  is_timer_running_ = interval > duration::zero();
  overdue_.store(changes_.load() + 1, std::memory_order_relaxed);
  const timespec period{0, interval / 1ns};
  const itimerspec setting{period, period};
  (void)::timerfd_settime(timer_.get(), 0, &setting, nullptr);
}

void standby::wait_for_return() {
  is_returned_.wait(false);
  is_returned_ = false;
}

bool standby::wait_for_duty() {
  is_ready_ = true;
  for (std::uint64_t expirations = 0; !has_ended_;) {
    if (::read(timer_.get(), &expirations, sizeof expirations) <= 0) continue;  // interrupted by a signal
    auto seen = changes_.load();
    if (overdue_.exchange(seen) == seen && seen % 2 == 1 &&
        changes_.compare_exchange_strong(seen, seen + 1)) {
      is_ready_ = false;
      return true;
    }
  }
  return false;
}

void standby::return_duty() {
  is_returned_ = true;
  is_returned_.notify_one();
}

void standby::end_duty() {
  has_ended_ = true;
  set_timer(1us);  // The kernel repeats a timer only after it has been read.
}

}  // namespace troupe::net
