// The demo's results, formatted as a table or as JSON.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include <troupe/time.hpp>

#include "incidents.hpp"

namespace troupe::demo {

struct results {
  std::size_t processes = 0;
  duration length{0};
  std::uint64_t calls = 0;  // number of search queries sent, all of which are idempotent
  std::uint64_t failed = 0;
  load::summary overall;
  std::uint64_t non_idempotent_calls = 0;
  /// The number of non-idempotent calls that failed. These failures do not fail the demo, because such a call
  /// cannot be retried safely if its response is lost.
  std::uint64_t non_idempotent_failed = 0;
  std::uint64_t executed_twice = 0;
  tick_reader::status stream;
  std::vector<incident> incidents;
  std::vector<std::string> failures;

  bool passed() const {
    return failed == 0 && executed_twice == 0 && stream.ticks.out_of_sequence == 0 && stream.error.empty();
  }
};

std::string format_as_table(const results& report);
std::string format_as_json(const results& report);

}  // namespace troupe::demo
