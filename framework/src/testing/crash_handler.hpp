// Prints a message to stderr if the current thread crashes, so that a simulation that aborts still reports
// the random seed that reproduces the crash.
#pragma once

#include <string>

namespace troupe::testing {

/// Handles fatal signals for the lifetime of this object. After printing, it passes the signal on to the
/// previous handler, such as that of a test framework or a sanitizer.
class crash_handler {
 public:
  explicit crash_handler(std::string message);
  crash_handler(const crash_handler&) = delete;
  ~crash_handler();

 private:
  std::string message_;
};

}  // namespace troupe::testing
