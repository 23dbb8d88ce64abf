#include "base/os/fatal.hpp"

#include <algorithm>
#include <array>
#include <cstdarg>
#include <cstdio>
#include <cstdlib>

#include <climits>
#include <poll.h>
#include <unistd.h>

namespace troupe::os {

namespace {

[[noreturn]] void abort_with_reason(const char* component, const char* reason) {
  write_fatal_line("troupe: aborting because the %s of this node failed: %s\n", component, reason);
  std::abort();
}

}  // namespace

// Avoids stdio's streams, because a thread that is blocked on stderr may hold their lock.
void write_fatal_line(const char* format, ...) noexcept {
  std::array<char, PIPE_BUF> line;  // the most that a writable pipe accepts without blocking
  std::va_list arguments;
  va_start(arguments, format);
  const int length = std::vsnprintf(line.data(), line.size(), format, arguments);
  va_end(arguments);
  constexpr int timeout_ms = 100;
  pollfd stream{.fd = STDERR_FILENO, .events = POLLOUT, .revents = 0};
  if (length <= 0 || ::poll(&stream, 1, timeout_ms) == 0) return;
  (void)!::write(STDERR_FILENO, line.data(), std::min(static_cast<std::size_t>(length), line.size() - 1));
}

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
  write_fatal_line("troupe: %s\n", message);
  ::_exit(EXIT_FAILURE);
}

}  // namespace troupe::os
