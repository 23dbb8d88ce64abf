// Reserves memory for the responses of a client's calls; see http/port/message_memory.hpp.
#pragma once

#include <cstddef>

#include <capnp/any.h>

#include <troupe/client.hpp>
#include <troupe/task.hpp>

#include "http/port/message_memory.hpp"

namespace troupe::gateway {

using raw_response = response<capnp::AnyPointer>;

// The consequences for `http::buffers_full_error`, besides `http::response_dropped`.
inline constexpr const char* call_not_executed = "the call was not executed";
inline constexpr const char* stream_cancelled = "the stream was cancelled";

/// Grows `memory` for a response of `message_bytes`, and for the copy that the gateway encodes for its
/// client.
result<void> reserve_response(runtime::permit& memory, std::size_t message_bytes);

/// Sends a unary call, and reserves its response in `memory` as soon as the size is known. Nothing else may
/// resize `memory` until the task has ended, or at all if it is destroyed early, which cancels the call.
/// Errors: `resource_exhausted` if the response does not fit.
task<result<raw_response>> send_within(http::memory_ptr memory, call<capnp::AnyPointer> unsent_call);

}  // namespace troupe::gateway
