// Reserves memory for a client's messages. If a message does not fit, its request fails.
//
// Small messages are counted with their request instead, so that large ones cannot block them.
#pragma once

#include <cstddef>
#include <memory>

#include "http/port/client_limits.hpp"

namespace troupe::http {

/// It is shared because a job on the worker pool may use the memory after its request has been cancelled.
using memory_ptr = std::shared_ptr<permit>;

inline constexpr std::size_t max_small_message_bytes = 32u << 10;
constexpr std::size_t counted_bytes(std::size_t bytes) { return bytes > max_small_message_bytes ? bytes : 0; }

/// Returns the error for data that does not fit. `consequence` describes what happened to the call.
error buffers_full_error(std::size_t bytes, const char* consequence);
inline constexpr const char* response_dropped = "the call was executed, but its response was dropped";

/// Resizes `memory` for a message of `bytes`, or returns `buffers_full_error` and changes nothing.
result<void> reserve(permit& memory, std::size_t bytes, const char* consequence);

}  // namespace troupe::http
