// A progress bar on stderr. It prints nothing if stderr is not a terminal.
#pragma once

#include <chrono>
#include <cstddef>
#include <mutex>
#include <string>

namespace troupe::simulator {

class progress {
 public:
  explicit progress(std::size_t steps);
  /// Erases the bar.
  ~progress();
  progress(const progress&) = delete;
  progress& operator=(const progress&) = delete;

  /// Marks one more step as done and shows `label` after the bar. Thread-safe.
  void advance(const std::string& label);

 private:
  std::mutex mutex_;
  std::size_t steps_;
  std::size_t completed_steps_ = 0;
  bool is_visible_;
  std::chrono::steady_clock::time_point started_;
};

}  // namespace troupe::simulator
