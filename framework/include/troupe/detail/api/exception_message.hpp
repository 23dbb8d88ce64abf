// What users' code has thrown, for a log or a caller.
#pragma once

#include <exception>
#include <string>

namespace troupe {

/// In a `catch`: what was thrown, as the end of a sentence.
inline std::string threw() {
  try {
    throw;
  } catch (const std::exception& problem) {
    return std::string("threw an exception: ") + problem.what();
  } catch (...) {
    return "threw something that is no exception";
  }
}

}  // namespace troupe
