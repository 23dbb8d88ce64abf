// Runs test code in a child process, for code that aborts, exits or changes process-wide state.
#pragma once

#include <csignal>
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

}  // namespace troupe::test
