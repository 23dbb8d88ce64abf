// Reserves memory for a client's messages. If a message does not fit, its request fails.
//
// Small messages are counted with their request instead, so that large ones cannot block them.
#pragma once

#include <cstddef>
#include <memory>
#include <string>

#include "http/port/client_limits.hpp"

namespace troupe::http {

/// It is shared because a job on the worker pool may use the memory after its request has been cancelled.
using memory_ptr = std::shared_ptr<permit>;

inline constexpr std::size_t max_small_message_bytes = 32u << 10;
constexpr std::size_t counted_bytes(std::size_t bytes) { return bytes > max_small_message_bytes ? bytes : 0; }

/// Returns the error for data that does not fit. `consequence` describes what happened to the call.
inline error buffers_full_error(std::size_t bytes, const char* consequence) {
  return {code::resource_exhausted, "the gateway cannot buffer " + std::to_string(bytes) +
                                        " more bytes for this client; " + consequence +
                                        ". Make fewer large calls at once, or raise max_memory_bytes"};
}
inline constexpr const char* stream_cancelled = "the stream was cancelled";
inline constexpr const char* response_dropped = "the call was executed, but its response was dropped";

/// Resizes `memory` for a message of `bytes`, or returns `buffers_full_error` and changes nothing.
inline result<void> reserve(permit& memory, std::size_t bytes, const char* consequence) {
  if (!memory.try_resize(counted_bytes(bytes))) return buffers_full_error(bytes, consequence);
  return {};
}

}  // namespace troupe::http
