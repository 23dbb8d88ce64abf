// Starts the framework's threads, so that none of them can die silently.
#pragma once

#include <stdexcept>
#include <system_error>
#include <thread>
#include <utility>

#include "os/fatal.hpp"

namespace troupe::os {

/// The operating system refused to create a thread. The message names the thread and the limits to check.
class thread_error : public std::runtime_error {
 public:
  thread_error(const char* name, const std::system_error& cause);
};

/// Runs `body` on a new thread. An exception that escapes from `body` is reported and aborts the process.
/// `name` ("gateway thread") is used in messages and must outlive the thread. Throws `thread_error`.
template <class Body>
[[nodiscard]] std::thread start_thread(const char* name, Body body) {
  try {
    return std::thread([name, body = std::move(body)]() mutable { abort_on_exception(name, body); });
  } catch (const std::system_error& cause) {
    throw thread_error(name, cause);
  }
}

}  // namespace troupe::os
