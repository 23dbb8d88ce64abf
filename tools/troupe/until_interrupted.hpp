// Signal handling for tools that run until they are interrupted or reach a time limit.
#pragma once

#include <algorithm>
#include <atomic>
#include <chrono>
#include <csignal>
#include <thread>

#include <troupe/time.hpp>

namespace troupe {

/// Lets a program clean up when its terminal or output pipe is closed, by treating SIGHUP as SIGTERM and
/// ignoring SIGPIPE.
inline void outlive_terminal() {
  std::signal(SIGHUP, [](int) { std::raise(SIGTERM); });
  std::signal(SIGPIPE, SIG_IGN);
}

/// The stop condition of a main loop: SIGINT, SIGTERM or a time limit. The constructor installs process-wide
/// signal handlers. A limit of `duration::max()` means no limit.
class until_interrupted {
  using clock = std::chrono::steady_clock;

 public:
  explicit until_interrupted(duration time_limit)
      : deadline_(time_limit == duration::max() ? clock::time_point::max() : clock::now() + time_limit) {
    interrupted = false;
    for (const auto signal : {SIGINT, SIGTERM}) std::signal(signal, [](int) { interrupted = true; });
  }
  bool should_continue() const { return !interrupted && clock::now() < deadline_; }
  /// Sleeps for `time`, but returns early on a signal or at the time limit.
  void pause(duration time) const {
    for (const auto wake_time = clock::now() + time; should_continue() && clock::now() < wake_time;)
      std::this_thread::sleep_for(
          std::min<duration>(std::chrono::milliseconds(50), wake_time - clock::now()));
  }

 private:
  static inline std::atomic<bool> interrupted{false};

  clock::time_point deadline_;
};

}  // namespace troupe
