// Clock skew injection. Linking this file into a program overrides `clock_gettime` and `timerfd_settime`. If
// the environment variable `CLOCK_SKEW` is N, the monotonic clock runs N percent too fast, and the wall clock
// jumps back by 10 * N seconds after the program has run for 3 seconds.
#include <cstdlib>
#include <ctime>

#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

namespace {

double to_seconds(const timespec& time) {
  return static_cast<double>(time.tv_sec) + 1e-9 * static_cast<double>(time.tv_nsec);
}

timespec to_timespec(double seconds) {
  const auto whole_seconds = static_cast<std::time_t>(seconds);
  return {whole_seconds, static_cast<long>(1e9 * (seconds - static_cast<double>(whole_seconds)))};
}

double true_seconds() {
  timespec reading{};
  ::syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &reading);
  return to_seconds(reading);
}

struct skew {
  const char* env_value = std::getenv("CLOCK_SKEW");
  int percent = env_value != nullptr ? std::atoi(env_value) : 0;
  double rate = 1 + percent / 100.;
  double start = true_seconds();
};

const skew& process_skew() {
  static const skew instance;
  return instance;
}

}  // namespace

// The system headers name these functions' parameters with reserved identifiers, which cannot be used here,
// so the clang-tidy check for matching names is disabled.
// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name)

extern "C" int clock_gettime(clockid_t clock_id, timespec* reading) noexcept {
  const auto& clock_skew = process_skew();
  const auto status = static_cast<int>(::syscall(SYS_clock_gettime, clock_id, reading));
  if (clock_id == CLOCK_MONOTONIC)
    *reading = to_timespec(clock_skew.start + (to_seconds(*reading) - clock_skew.start) * clock_skew.rate);
  if (clock_id == CLOCK_REALTIME && true_seconds() > clock_skew.start + 3)
    reading->tv_sec -= 10 * clock_skew.percent;
  return status;
}

extern "C" int timerfd_settime(int timer, int flags, const itimerspec* new_value,
                               itimerspec* old_value) noexcept {
  const auto& clock_skew = process_skew();
  auto unskewed = *new_value;
  if ((flags & TFD_TIMER_ABSTIME) != 0)
    unskewed.it_value =
        to_timespec(clock_skew.start + (to_seconds(unskewed.it_value) - clock_skew.start) / clock_skew.rate);
  return static_cast<int>(::syscall(SYS_timerfd_settime, timer, flags, &unskewed, old_value));
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)
