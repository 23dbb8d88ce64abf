// Starts framework threads with error reporting, both for a failure to start and for uncaught exceptions.
#pragma once

#include <stdexcept>
#include <string>
#include <system_error>
#include <thread>
#include <utility>

#include "base/os/fatal.hpp"

namespace troupe::os {

/// Thrown if the operating system cannot create a thread. The message names the thread and the limits to
/// check.
class thread_error : public std::runtime_error {
 public:
  using runtime_error::runtime_error;
  thread_error(const char* name, const std::system_error& cause)
      : std::runtime_error(std::string("cannot start the ") + name + ": " + cause.code().message() +
                           "; check the limits on threads (ulimit -u, pids.max) and on memory") {}
};

/// Runs `body` on a new thread. An exception that escapes from `body` is reported and aborts the process.
/// `name`, such as "gateway thread", appears in error messages and must outlive the thread. Throws
/// `thread_error` if the thread cannot be created.
template <class Body>
[[nodiscard]] std::thread start_thread(const char* name, Body body) {
  try {
    return std::thread([name, body = std::move(body)]() mutable {
      ensure_signal_stack();
      abort_on_exception(name, body);
    });
  } catch (const std::system_error& cause) {
    throw thread_error(name, cause);
  }
}

}  // namespace troupe::os
