// Tests for the signal that wakes a reader for each full batch.
#include "runtime/batch_signal.hpp"

#include <doctest/doctest.h>

using namespace troupe;

TEST_CASE("a batch signal wakes its reader once for each full batch, and not otherwise") {
  runtime::batch_signal signal;
  for (int batch = 0; batch < 3; ++batch) {
    for (std::size_t i = 1; i < runtime::batch_signal::batch_size; ++i) signal.count_entry();
    CHECK_FALSE(signal.wait_for(duration{0}));
    signal.count_entry();
    CHECK(signal.wait_for(duration{0}));
  }
}
