// Runs test code in a child process, for code that aborts, exits or changes process-wide state.
#pragma once

#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <string>

#include <doctest/doctest.h>
#include <sys/wait.h>
#include <unistd.h>

namespace troupe::test {

struct child_result {
  int status = -1;  // the status from `waitpid`; 0 on success
  bool aborted = false;
  std::string stderr_text;
};

/// Runs `body` in a forked child, waits for the child to exit, and returns its status and its stderr.
/// If `body` calls `std::exit`, use `rerun_in_new_process` instead. LeakSanitizer runs at exit, and in a
/// forked child it reports the memory of the parent's other threads as leaked.
template <class Body>
child_result run_forked(Body body) {
  int pipe_ends[2];
  REQUIRE(::pipe(pipe_ends) == 0);
  const auto child = ::fork();
  REQUIRE(child >= 0);
  if (child == 0) {
    // Remove doctest's signal handlers.
    for (const int signal_number : {SIGABRT, SIGSEGV, SIGTERM, SIGINT}) std::signal(signal_number, SIG_DFL);
    ::dup2(pipe_ends[1], STDERR_FILENO);
    body();
    ::_exit(0);
  }
  ::close(pipe_ends[1]);
  child_result outcome;
  char buffer[512];
  for (ssize_t bytes_read = 0; (bytes_read = ::read(pipe_ends[0], buffer, sizeof buffer)) > 0;)
    outcome.stderr_text.append(buffer, static_cast<std::size_t>(bytes_read));
  ::close(pipe_ends[0]);
  REQUIRE(::waitpid(child, &outcome.status, 0) == child);
  outcome.aborted = WIFSIGNALED(outcome.status) && WTERMSIG(outcome.status) == SIGABRT;
  return outcome;
}

inline constexpr const char* rerun_variable = "TROUPE_TEST_RERUN";

/// True in a process that `rerun_in_new_process` has started.
inline bool is_rerun() {
  return std::getenv(rerun_variable) != nullptr;  // NOLINT(concurrency-mt-unsafe)
}

/// Runs the current test case in a new instance of this program, which inherits no memory from earlier cases.
/// The case must check `is_rerun` first, and its name must not contain a comma.
inline child_result rerun_in_new_process() {
  const auto filter = std::string("--test-case=") + doctest::getContextOptions()->currentTest->m_name;
  return run_forked([&] {
    ::setenv(rerun_variable, "1", 1);  // NOLINT(concurrency-mt-unsafe)
    ::dup2(STDERR_FILENO, STDOUT_FILENO);
    ::execl("/proc/self/exe", "/proc/self/exe", filter.c_str(), nullptr);
    std::perror("cannot execute /proc/self/exe");
    ::_exit(EXIT_FAILURE);
  });
}

}  // namespace troupe::test
