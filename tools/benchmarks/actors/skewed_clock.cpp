// The clocks of a program that links this are wrong, by the number N in its variable CLOCK_SKEW: the
// monotonic one runs N percent too fast, and the wall clock is set back by 10 N seconds once the program has
// run for 3.
#include <cstdlib>
#include <ctime>

#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <unistd.h>

namespace {

double seconds_of(const timespec& time) {
  return static_cast<double>(time.tv_sec) + 1e-9 * static_cast<double>(time.tv_nsec);
}

timespec timespec_of(double seconds) {
  const auto whole = static_cast<std::time_t>(seconds);
  return {whole, static_cast<long>(1e9 * (seconds - static_cast<double>(whole)))};
}

double true_seconds() {
  timespec reading{};
  ::syscall(SYS_clock_gettime, CLOCK_MONOTONIC, &reading);
  return seconds_of(reading);
}

struct skew {
  const char* said = std::getenv("CLOCK_SKEW");
  int percent = said != nullptr ? std::atoi(said) : 0;
  double rate = 1 + percent / 100.;
  double since = true_seconds();
};

const skew& own_skew() {
  static const skew it;
  return it;
}

}  // namespace

// NOLINTBEGIN(readability-inconsistent-declaration-parameter-name): the system's names are reserved ones

extern "C" int clock_gettime(clockid_t which, timespec* reading) noexcept {
  const auto& by = own_skew();
  const auto done = static_cast<int>(::syscall(SYS_clock_gettime, which, reading));
  if (which == CLOCK_MONOTONIC)
    *reading = timespec_of(by.since + (seconds_of(*reading) - by.since) * by.rate);
  if (which == CLOCK_REALTIME && true_seconds() > by.since + 3) reading->tv_sec -= 10 * by.percent;
  return done;
}

extern "C" int timerfd_settime(int timer, int flags, const itimerspec* wanted, itimerspec* before) noexcept {
  const auto& by = own_skew();
  auto truly = *wanted;
  if ((flags & TFD_TIMER_ABSTIME) != 0)
    truly.it_value = timespec_of(by.since + (seconds_of(truly.it_value) - by.since) / by.rate);
  return static_cast<int>(::syscall(SYS_timerfd_settime, timer, flags, &truly, before));
}

// NOLINTEND(readability-inconsistent-declaration-parameter-name)
