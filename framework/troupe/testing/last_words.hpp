// A line for stderr, should this thread crash: a simulation that aborts still tells its seed.
#pragma once

#include <string>

namespace troupe::testing {

/// While it lives. Afterwards the signal goes to whoever had it before: a test library, a sanitizer.
class last_words {
 public:
  explicit last_words(std::string line);
  last_words(const last_words&) = delete;
  ~last_words();

 private:
  std::string line_;
};

}  // namespace troupe::testing
