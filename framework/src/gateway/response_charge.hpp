// Reserves memory for the response to one call in the client's budget, as soon as the size of the response is
// known.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <mutex>
#include <utility>

#include <troupe/base/result.hpp>

#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

inline error response_dropped_error(std::size_t bytes) {
  return buffers_full_error(bytes, "the call was executed, but its response was dropped");
}

/// Reserves memory for the response to one call in the client's memory budget. All sizes are in bytes.
/// Thread-safe, because the call's router may run on another event loop.
class response_charge {
 public:
  /// `memory` is the reservation to resize for the call's response. This object never shrinks it below
  /// `min_bytes`.
  response_charge(std::weak_ptr<reservation> memory, std::size_t min_bytes)
      : memory_(std::move(memory)), bytes_(min_bytes) {}

  /// Reserves memory for an arriving response. A retried or hedged call can receive several responses, so the
  /// reservation is twice the size of the largest one. The second half is for the copy that the gateway
  /// encodes for its client. Until that copy exists, it covers the response of a hedged attempt.
  /// Errors: `resource_exhausted` if this or an earlier response did not fit, or if the reservation has been
  /// destroyed.
  result<void> admit(std::size_t message_bytes) {
    const std::lock_guard lock(mutex_);
    bytes_ = std::max(bytes_, 2 * message_bytes);
    const auto memory = memory_.lock();
    is_dropped_ = is_dropped_ || !memory || !memory->try_resize(bytes_);
    if (is_dropped_) return response_dropped_error(bytes_);
    return {};
  }
  /// Returns the number of bytes that `admit` last tried to reserve for the response.
  std::size_t bytes() const {
    const std::lock_guard lock(mutex_);
    return bytes_;
  }

 private:
  const std::weak_ptr<reservation> memory_;
  mutable std::mutex mutex_;
  std::size_t bytes_;
  bool is_dropped_ = false;
};

}  // namespace troupe::gateway
