// A log for errors that clients can trigger at will.
#pragma once

#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include "runtime/rate_limited_logger.hpp"

namespace troupe::http {

/// Writes a message to the node's log.
using log_function = std::function<void(const std::string&)>;

/// Returns a function that logs at most one line per second, which starts with `prefix`. The function is
/// thread-safe, and shares its limit only with its copies.
inline log_function make_throttled_log(std::shared_ptr<spdlog::logger> log, std::string prefix) {
  return [mutex = std::make_shared<std::mutex>(),
          throttled = std::make_shared<runtime::rate_limited_logger>(std::move(log), std::move(prefix))](
             const std::string& message) {
    const std::lock_guard lock(*mutex);
    (*throttled)(message);
  };
}

}  // namespace troupe::http
