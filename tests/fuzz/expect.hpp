// The assertion with which fuzzers check invariants. It aborts on failure, which libFuzzer reports as a
// finding.
#pragma once

#include <cstdio>
#include <cstdlib>

namespace troupe::fuzz {

inline void expect(bool condition, const char* invariant) {
  if (condition) return;
  std::fprintf(stderr, "invariant violated: %s\n", invariant);
  std::abort();
}

}  // namespace troupe::fuzz
