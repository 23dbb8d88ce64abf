// A program that goes on until somebody interrupts it, or for so long.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>

#include <troupe/base/time.hpp>

namespace troupe {

/// For a program that has to tidy up: a terminal that is closed interrupts it, and a reader that goes does
/// not end it.
inline void outlive_terminal() {
  std::signal(SIGHUP, [](int) { std::raise(SIGTERM); });
  std::signal(SIGPIPE, SIG_IGN);
}

class until_interrupted {
  using clock = std::chrono::steady_clock;

 public:
  explicit until_interrupted(duration how_long)
      : end_(how_long == duration::max() ? clock::time_point::max() : clock::now() + how_long) {
    interrupted = false;
    for (const auto signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { interrupted = true; });
  }
  bool goes_on() const { return !interrupted && clock::now() < end_; }
  /// Less long where it is over before.
  void pause(duration time) const {
    for (const auto next = clock::now() + time; goes_on() && clock::now() < next;)
      std::this_thread::sleep_for(std::min<duration>(std::chrono::milliseconds(50), next - clock::now()));
  }

 private:
  static inline std::atomic<bool> interrupted{false};

  clock::time_point end_;
};

}  // namespace troupe
