// Fatal error reporting: writes one line to stderr and terminates the process.
//
// These functions bypass the node's log, whose thread may be the one that failed. They do not allocate, and
// they drop the line if stderr does not accept it within 100 ms. All are thread-safe.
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

}  // namespace troupe::os
