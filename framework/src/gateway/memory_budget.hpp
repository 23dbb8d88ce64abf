// Limits the bytes that the gateway buffers, for each client address and in total. Sans-IO and thread-safe.
//
// Data that has not been read yet waits for memory (backpressure), and may fill half of each limit. The other
// half is headroom for data whose size is known only after it has arrived, such as a response.
//
// Two exceptions keep ordinary use working. Small reservations are free, so probes and small calls are never
// delayed; the limits on connections and calls bound their number. And a reservation of any size fits if the
// other reservations use at most a quarter of the limit, so no message is too large for the budget.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "gateway/client_address.hpp"

namespace troupe::gateway {

class reservation;

class memory_budget {
 public:
  /// Reservations of up to this many bytes are free.
  static constexpr std::size_t small_bytes = 32u << 10;

  memory_budget(std::size_t address_bytes_max, std::size_t total_bytes_max)
      : address_bytes_max_(address_bytes_max), total_bytes_max_(total_bytes_max) {}

  /// The sum of all reservations that are not small, in bytes.
  std::size_t used() const;

 private:
  friend class reservation;
  enum class share : bool { half, whole };
  struct waiter {
    reservation* target;
    std::size_t bytes;
    std::function<void()> granted;
  };

  // These require the lock.
  bool fits(const reservation& target, std::size_t bytes, share allowed) const;
  void assign(reservation& target, std::size_t bytes);
  /// Also ends the wait of `target`, and gives any freed memory to the waiters.
  void update(reservation& target, std::size_t bytes);
  void grant_waiters();

  const std::size_t address_bytes_max_, total_bytes_max_;
  mutable std::mutex mutex_;
  std::size_t total_ = 0;
  std::map<client_address, std::size_t> by_address_;
  std::list<waiter> waiters_;
};

/// A number of bytes that is charged to one address until this object is destroyed. It starts at 0.
/// Every change of its size cancels a pending `resize_when_available`.
class reservation {
 public:
  reservation(std::shared_ptr<memory_budget> budget, const client_address& address)
      : budget_(std::move(budget)), address_(address) {}
  reservation(const reservation&) = delete;
  reservation& operator=(const reservation&) = delete;
  ~reservation() { resize(0); }

  /// For data that has already arrived. If it does not fit, returns false and changes nothing; the caller
  /// must then drop the data. Shrinking always succeeds.
  [[nodiscard]] bool try_resize(std::size_t bytes);
  /// Ignores the limits. For releasing memory, and for taking over bytes from another reservation.
  void resize(std::size_t bytes);
  /// Releases the current bytes, so that waiters cannot deadlock, and calls `granted` once the new size is
  /// reserved. The waiters of one address are served in order. `granted` runs at once or on a thread that
  /// releases memory, and must not use the budget.
  void resize_when_available(std::size_t bytes, std::function<void()> granted);

 private:
  friend class memory_budget;

  const std::shared_ptr<memory_budget> budget_;
  const client_address address_;
  // Guarded by the budget's mutex.
  std::size_t charged_ = 0;
  bool is_waiting_ = false;
};

}  // namespace troupe::gateway
