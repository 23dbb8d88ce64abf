// A limit on a resource, such as bytes or calls in flight, and the permits that count against it.
//
// Budgets form a tree. A permit counts against its budget and all ancestors, so a client can have a limit of
// its own within a limit for all clients. Nothing waits for a budget: a reservation succeeds or fails.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>

namespace troupe::runtime {

class budget;
using budget_ptr = std::shared_ptr<budget>;

/// Thread-safe, and free of locks. Threads that reserve at the same moment can exceed a limit by one
/// reservation each.
class budget {
 public:
  explicit budget(std::size_t limit, budget_ptr parent = nullptr)
      : limit_(limit), parent_(std::move(parent)) {}
  /// Creates a budget whose limit is `percent` of what the other users of `parent` leave, so that a greedy
  /// user always leaves room for the next one. REQUIRES: `percent` is 1 to 100.
  /// Source: Choudhury and Hahne, "Dynamic Queue Length Thresholds for Shared-Memory Packet Switches", 1998.
  budget(budget_ptr parent, unsigned percent) : percent_(percent), parent_(std::move(parent)) {}

  std::size_t used() const { return used_.load(std::memory_order_relaxed); }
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
  const budget_ptr parent_;
  std::atomic<std::size_t> used_{0};
};

/// Counts an amount against a budget until it is destroyed. Without a budget, it counts nothing and always
/// has room. It may be moved between threads, but only one may use it at a time.
class permit {
 public:
  permit() = default;
  /// Takes `size`, even if that exceeds the limit.
  explicit permit(budget_ptr source, std::size_t size = 0) : budget_(std::move(source)) { resize(size); }
  permit(permit&& other) noexcept : budget_(std::move(other.budget_)), size_(std::exchange(other.size_, 0)) {}
  permit& operator=(permit&& other) noexcept;
  ~permit() { resize(0); }

  std::size_t size() const { return size_; }
  /// Returns false, and changes nothing, if the budget has no room for `size`. Shrinking always succeeds.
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

/// Returns the memory limit of the process's container, or else the machine's memory, in bytes.
std::uint64_t process_memory_bytes();
/// Returns the default for an option that limits memory: a quarter of `process_bytes`, and at most
/// `max_bytes`.
std::size_t default_memory_limit(std::size_t max_bytes, std::uint64_t process_bytes = process_memory_bytes());

}  // namespace troupe::runtime
