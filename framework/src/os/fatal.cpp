#include "os/fatal.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <cstdlib>

#include <climits>
#include <poll.h>
#include <unistd.h>

namespace troupe::os {

namespace {

/// A buffer for one message. Its size is the most that a pipe accepts without blocking once `poll` reports
/// the pipe as writable.
using fatal_line = std::array<char, PIPE_BUF>;

/// Writes `line` to stderr, or drops it if stderr stays blocked. Avoids stdio, because a thread that is
/// blocked on stderr may hold the stdio lock. `length` is the return value of `snprintf`.
void write_fatal_line(const fatal_line& line, int length) {
  constexpr int timeout_ms = 100;
  pollfd stream{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (length <= 0 || ::poll(&stream, 1, timeout_ms) == 0) return;
  (void)!::write(STDERR_FILENO, line.data(), std::min(static_cast<std::size_t>(length), line.size() - 1));
}

[[noreturn]] void abort_with_reason(const char* component, const char* reason) {
  fatal_line line;
  write_fatal_line(
      line, std::snprintf(line.data(), line.size(),
                          "troupe: aborting because the %s of this node failed: %s\n", component, reason));
  std::abort();
}

}  // namespace

void abort_with(const char* component, const std::exception_ptr& exception) noexcept {
  try {
    std::rethrow_exception(exception);
  } catch (const std::exception& failure) {
    abort_with_reason(component, failure.what());
  } catch (...) {
    abort_with_reason(component, "an exception that does not derive from std::exception");
  }
}

void exit_with(const char* message) noexcept {
  fatal_line line;
  write_fatal_line(line, std::snprintf(line.data(), line.size(), "troupe: %s\n", message));
  ::_exit(EXIT_FAILURE);
}

}  // namespace troupe::os
