// Reserves memory for a client's messages. If a message does not fit, its request fails.
//
// Messages of up to 32 KiB are not counted, so health probes and small calls never fail for lack of memory.
// The limits on connections and requests bound their number.
#pragma once

#include <cstddef>
#include <memory>

#include <capnp/any.h>

#include <troupe/client.hpp>
#include <troupe/task.hpp>

#include "gateway/client_limits.hpp"

namespace troupe::gateway {

using raw_response = response<capnp::AnyPointer>;
/// It is shared because a job on the worker pool may use the memory after its request has been cancelled.
using memory_ptr = std::shared_ptr<permit>;

inline constexpr std::size_t max_uncounted_bytes = 32u << 10;
constexpr std::size_t counted_bytes(std::size_t bytes) { return bytes > max_uncounted_bytes ? bytes : 0; }

/// Returns the error for data that does not fit. `consequence` describes what happened to the call.
error buffers_full_error(std::size_t bytes, const char* consequence);
inline constexpr const char* call_not_executed = "the call was not executed";
inline constexpr const char* response_dropped = "the call was executed, but its response was dropped";
inline constexpr const char* stream_cancelled = "the stream was cancelled";

/// Resizes `memory` for a message of `bytes`, or returns `buffers_full_error` and changes nothing.
result<void> reserve(permit& memory, std::size_t bytes, const char* consequence);

/// Grows `memory` for a response of `message_bytes`, and for the copy that the gateway encodes for its
/// client.
result<void> reserve_response(permit& memory, std::size_t message_bytes);

/// Sends a unary call, and reserves its response in `memory` as soon as the size is known. Nothing else may
/// resize `memory` until the task has ended, or at all if it is destroyed early, which cancels the call.
/// Errors: `resource_exhausted` if the response does not fit.
task<result<raw_response>> send_within(memory_ptr memory, call<capnp::AnyPointer> unsent_call);

}  // namespace troupe::gateway
