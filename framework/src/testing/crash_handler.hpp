// A line for stderr, should this thread crash: a simulation that aborts still tells its seed.
#pragma once

#include <string>

namespace troupe::testing {

/// While it lives. Afterwards the signal goes to whoever had it before: a test library, a sanitizer.
class crash_handler {
 public:
  explicit crash_handler(std::string line);
  crash_handler(const crash_handler&) = delete;
  ~crash_handler();

 private:
  std::string line_;
};

}  // namespace troupe::testing
