// An RAII guard that counts bytes against the memory budget of a peer (peer_budget.hpp).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::server {

class peer_budget;

enum class memory_use : std::uint8_t {
  requests,   // Admitted requests and open streams.
  responses,  // Responses and stream items that have not been written to a socket.
  buffers,    // Connection buffers, partially received messages, and unread uploaded items.
};

/// Counts a number of bytes against a budget until it is destroyed. If the budget is null, nothing is
/// counted. A charge may be moved between threads.
class memory_charge {
 public:
  memory_charge() = default;
  memory_charge(std::shared_ptr<peer_budget> budget, memory_use use, std::size_t bytes = 0)
      : budget_(std::move(budget)), use_(use) {
    set(bytes);
  }
  memory_charge(memory_charge&& other) noexcept
      : budget_(std::move(other.budget_)), bytes_(std::exchange(other.bytes_, 0)), use_(other.use_) {}
  memory_charge& operator=(memory_charge&& other) noexcept;
  ~memory_charge() { set(0); }

  std::size_t bytes() const { return bytes_; }
  void set(std::size_t bytes) {
    if (budget_ != nullptr && bytes != bytes_) add(bytes - bytes_);
    bytes_ = bytes;
  }
  /// Returns a new charge that takes over all bytes of this one. This charge drops to 0 and remains usable.
  memory_charge split();

 private:
  void add(std::size_t bytes);

  std::shared_ptr<peer_budget> budget_;
  std::size_t bytes_ = 0;
  memory_use use_ = memory_use::buffers;
};

}  // namespace troupe::server
