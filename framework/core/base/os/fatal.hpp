// Reports fatal errors and crashes on stderr before the process ends.
//
// The messages bypass the node's log, whose thread may be the one that failed. Writing one does not allocate,
// and drops it if stderr does not accept it within 100 ms. All functions are thread-safe.
#pragma once

#include <exception>
#include <utility>

namespace troupe::os {

/// Writes to stderr like `printf`, and cuts the text off at 4 KiB.
[[gnu::format(printf, 1, 2)]] void write_fatal_line(const char* format, ...) noexcept;

/// Reports that `component` (such as "event loop") failed with `exception`, and aborts. `exception` must not
/// be null.
[[noreturn]] void abort_with(const char* component, const std::exception_ptr& exception) noexcept;

/// Prints `message` and exits with status 1, without running destructors or exit handlers.
[[noreturn]] void exit_with(const char* message) noexcept;

/// Runs `body` and returns its result. If `body` throws, reports the exception and aborts.
template <class Body>
decltype(auto) abort_on_exception(const char* component, Body&& body) noexcept {
  try {
    return std::forward<Body>(body)();
  } catch (...) {
    abort_with(component, std::current_exception());
  }
}

/// Handles SIGABRT, SIGBUS, SIGFPE, SIGILL and SIGSEGV while any instance exists. After the report, the
/// signal goes to the previous handler, such as that of a sanitizer, or has its default action.
class crash_handler {
 public:
  /// `report` runs once, in the signal handler of the first thread that crashes. If it takes over ten
  /// seconds, the process exits with status 142. Only the latest instance's `report` is used.
  explicit crash_handler(void (*report)(int signal_number));
  crash_handler(const crash_handler&) = delete;
  ~crash_handler();
};

/// Gives this thread a stack for signal handlers unless it has one, so that a stack overflow can be reported.
void ensure_signal_stack();

}  // namespace troupe::os
