// The `main` function of every test program.
#include <cstdio>
#include <cstdlib>
#include <string>

#define DOCTEST_CONFIG_IMPLEMENT
#include <doctest/doctest.h>

#include "support/skip.hpp"

namespace {

constexpr int skipped_status = 77;
bool has_skipped_a_case = false;
bool has_run_no_case = false;

/// Notices a filter that matches nothing, which doctest counts as a success.
struct empty_run_detector final : doctest::IReporter {
  explicit empty_run_detector(const doctest::ContextOptions&) {}

  void test_run_end(const doctest::TestRunStats& stats) override {
    has_run_no_case = stats.numTestCasesPassingFilters == 0;
  }
  void report_query(const doctest::QueryData&) override {}
  void test_run_start() override {}
  void test_case_start(const doctest::TestCaseData&) override {}
  void test_case_reenter(const doctest::TestCaseData&) override {}
  void test_case_end(const doctest::CurrentTestCaseStats&) override {}
  void test_case_exception(const doctest::TestCaseException&) override {}
  void subcase_start(const doctest::SubcaseSignature&) override {}
  void subcase_end() override {}
  void log_assert(const doctest::AssertData&) override {}
  void log_message(const doctest::MessageData&) override {}
  void test_case_skipped(const doctest::TestCaseData&) override {}
};

}  // namespace

DOCTEST_REGISTER_LISTENER("empty_run_detector", 0, empty_run_detector);

void troupe::test::report_skip(std::string_view requirement) {
  has_skipped_a_case = true;
  MESSAGE("skipped: this case needs ", std::string(requirement));
}

int main(int argc, char** argv) {
  doctest::Context context(argc, argv);
  if (const int status = context.run(); status != EXIT_SUCCESS) return status;
  if (!has_run_no_case) return has_skipped_a_case ? skipped_status : EXIT_SUCCESS;
  std::puts("no test case matches the filters");
  return EXIT_FAILURE;
}
