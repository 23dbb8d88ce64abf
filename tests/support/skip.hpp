// Skips a test case at run time, which doctest cannot do by itself.
#pragma once

#include <string_view>

namespace troupe::test {

/// Prints `requirement`, and makes the program exit with status 77 unless a case fails. CTest then reports
/// the whole test as skipped, so put such cases into one of the SUITES of `troupe_add_test`.
void report_skip(std::string_view requirement);

}  // namespace troupe::test

/// Ends the test case unless `condition` is true. `requirement` names what is missing, such as "PostgreSQL".
#define SKIP_UNLESS(condition, requirement) \
  if (!(condition)) return ::troupe::test::report_skip(requirement)
