// Charges one call's response to its client's memory budget, from the moment that its size is known.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <utility>

#include <troupe/base/result.hpp>

#include "gateway/client_connection.hpp"
#include "gateway/memory_budget.hpp"

namespace troupe::gateway {

inline error response_dropped(std::size_t bytes) {
  return buffers_full(bytes, "the call was executed, but its response was dropped");
}

/// All sizes are in bytes. For the node's event loop only.
class response_charge {
 public:
  /// At least `bytes_min` stay reserved.
  response_charge(std::weak_ptr<reservation> memory, std::size_t bytes_min)
      : memory_(std::move(memory)), bytes_(bytes_min) {}

  /// Reserves twice the size of the largest response so far, because the gateway encodes or copies it. Until
  /// then, the second half covers the response to a hedged attempt.
  /// Errors: resource_exhausted if this or an earlier response did not fit, or the reservation is gone.
  result<void> admit(std::size_t message_bytes) {
    bytes_ = std::max(bytes_, 2 * message_bytes);
    const auto memory = memory_.lock();
    is_dropped_ = is_dropped_ || !memory || !memory->try_resize(bytes_);
    if (is_dropped_) return response_dropped(bytes_);
    return {};
  }
  /// The size that `admit` last tried to reserve.
  std::size_t bytes() const { return bytes_; }

 private:
  const std::weak_ptr<reservation> memory_;
  std::size_t bytes_;
  bool is_dropped_ = false;
};

}  // namespace troupe::gateway
