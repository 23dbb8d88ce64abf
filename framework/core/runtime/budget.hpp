// A limit on a resource, such as bytes or calls in flight, and the permits that count against it.
//
// Budgets form a tree. A permit counts against its budget and all ancestors, so a client can have a limit of
// its own within a limit for all clients. Nothing waits for a budget: a reservation succeeds or fails.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <memory>
#include <utility>

namespace troupe::runtime {

class budget;
using budget_ptr = std::shared_ptr<budget>;

/// The `batch` for a budget of bytes that changes with every call.
inline constexpr std::size_t memory_batch_bytes = 64u << 10;

/// Thread-safe, and free of locks. Threads that reserve at the same moment can exceed a limit by one
/// reservation each.
class budget {
 public:
  /// `parent` sees this budget's usage rounded down to a multiple of `batch`, like Linux's per-CPU counters,
  /// so that small reservations rarely write to memory that all threads share.
  /// REQUIRES: `batch` is a power of two.
  explicit budget(std::size_t limit, budget_ptr parent = nullptr, std::size_t batch = 1)
      : limit_(limit), batch_mask_(0 - batch), parent_(std::move(parent)) {}
  /// Creates a budget whose limit is `percent` of what the other users of `parent` leave, so that a greedy
  /// user always leaves capacity for the next one. REQUIRES: `percent` is 1 to 100.
  /// Source: Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998.
  budget(budget_ptr parent, unsigned percent, std::size_t batch = 1)
      : percent_(percent), batch_mask_(0 - batch), parent_(std::move(parent)) {}

  std::size_t used() const {
    // One thread can release a child's batch just before another thread has added it.
    return static_cast<std::size_t>(
        std::max<std::ptrdiff_t>(static_cast<std::ptrdiff_t>(used_.load(std::memory_order_relaxed)), 0));
  }
  std::size_t limit() const { return percent_ == 0 ? limit_ : share_of_parent(); }
  /// Returns true if `amount` more fits within this budget and its ancestors.
  bool has_room(std::size_t amount) const {
    return used() + amount <= limit() && (parent_ == nullptr || parent_->has_room(amount));
  }

 private:
  friend class permit;

  std::size_t share_of_parent() const;
  /// To subtract, pass a negated value; the addition wraps around.
  void add(std::size_t amount);

  const std::size_t limit_ = 0;
  const unsigned percent_ = 0;
  const std::size_t batch_mask_;
  const budget_ptr parent_;
  std::atomic<std::size_t> used_{0};
};

/// Counts an amount against a budget until it is destroyed. Without a budget, it counts nothing and has no
/// limit. It may be moved between threads, but only one may use it at a time.
class permit {
 public:
  permit() = default;
  /// Takes `size`, even if that exceeds the limit.
  explicit permit(budget_ptr source, std::size_t size = 0) : budget_(std::move(source)) { resize(size); }
  permit(permit&& other) noexcept : budget_(std::move(other.budget_)), size_(std::exchange(other.size_, 0)) {}
  permit& operator=(permit&& other) noexcept;
  ~permit() { resize(0); }

  std::size_t size() const { return size_; }
  /// Returns false, and changes nothing, if `size` exceeds the budget. Shrinking always succeeds.
  [[nodiscard]] bool try_resize(std::size_t size);
  /// Ignores the limit. Use it to release an amount, or to count memory that is already in use.
  void resize(std::size_t size) {
    if (budget_ != nullptr && size != size_) budget_->add(size - size_);
    size_ = size;
  }
  /// Returns a new permit that takes over the whole amount. This one drops to 0 and remains usable.
  permit split();

 private:
  budget_ptr budget_;
  std::size_t size_ = 0;
};

/// The percentage of `max_memory_bytes` that each use may take, of what all other uses leave.
namespace memory_percent {

/// For partial messages, requests and unsent responses each. It is low, because handlers make copies.
inline constexpr unsigned server_messages = 33;
inline constexpr unsigned server_streams = 67;
inline constexpr unsigned virtual_actors = 67;
inline constexpr unsigned gateway_calls = 50, gateway_messages = 50, gateway_streams = 92;
inline constexpr unsigned gateway_unauthenticated = 12;  // for each of the three uses above
inline constexpr unsigned gateway_waiting = 33;          // for each kind of eviction pool
inline constexpr unsigned attached_responses = 25, attached_windows = 10;
inline constexpr unsigned attached_calls = 50, attached_streams = 50;

}  // namespace memory_percent

/// Returns a budget for one use of a node's `memory`, which may take `percent` of what all other uses leave.
/// Its limit can drop below its usage, so short-lived and long-lived reservations need separate shares.
inline budget_ptr make_memory_share(budget_ptr memory, unsigned percent = memory_percent::server_messages) {
  return std::make_shared<budget>(std::move(memory), percent);
}

}  // namespace troupe::runtime
