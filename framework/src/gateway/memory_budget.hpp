// Limits the bytes that the gateway buffers, per client IP address and in total. Thread-safe, and does no
// I/O.
//
// Before the gateway reads a large request, it waits until the request fits within half of each limit
// (backpressure). The other half is headroom for data whose size is known only after it has arrived, such as
// a response.
//
// There are two exceptions. First, reservations of up to 32 KiB are not counted, so health probes and small
// calls are never delayed; the limits on connections and calls bound their number. Second, a reservation of
// any size fits if the other reservations use at most a quarter of the limit that applies to it, so no
// message is too large for the budget.
#pragma once

#include <cstddef>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

#include <troupe/base/result.hpp>

#include "gateway/client_address.hpp"

namespace troupe::gateway {

class reservation;

class memory_budget {
 public:
  /// Reservations of up to this many bytes always succeed and do not count against the limits.
  static constexpr std::size_t small_bytes = 32u << 10;

  memory_budget(std::size_t max_address_bytes, std::size_t max_total_bytes)
      : max_address_bytes_(max_address_bytes), max_total_bytes_(max_total_bytes) {}

  /// Returns the total size of all reservations that are larger than `small_bytes`.
  std::size_t used() const;

 private:
  friend class reservation;
  enum class share : bool { half, full };
  struct waiter {
    reservation* target;
    std::size_t bytes;
    std::function<void()> on_granted;
  };

  // The following functions require `mutex_` to be held.
  bool fits(const reservation& target, std::size_t bytes, share allowed_share) const;
  void assign(reservation& target, std::size_t bytes);
  /// Resizes `target` to `bytes`, cancels any `resize_when_available` request that is pending for it, and
  /// gives any freed memory to the reservations that are waiting.
  void update(reservation& target, std::size_t bytes);
  void grant_waiters();

  const std::size_t max_address_bytes_, max_total_bytes_;
  mutable std::mutex mutex_;
  std::size_t total_bytes_ = 0;
  std::map<client_address, std::size_t> bytes_by_address_;
  std::list<waiter> waiters_;
};

/// Memory that one client holds in a `memory_budget` until this object is destroyed. The size starts at 0,
/// and counts against the limits only while it exceeds `memory_budget::small_bytes`. Each resizing method
/// cancels a pending `resize_when_available`, except for a `try_resize` that fails.
class reservation {
 public:
  reservation(std::shared_ptr<memory_budget> budget, const client_address& address)
      : budget_(std::move(budget)), address_(address) {}
  reservation(const reservation&) = delete;
  reservation& operator=(const reservation&) = delete;
  ~reservation() { resize(0); }

  /// Resizes the reservation for data that has already arrived. If the new size does not fit, returns false
  /// and changes nothing; the caller must then drop the data. Shrinking always succeeds.
  [[nodiscard]] bool try_resize(std::size_t bytes);
  /// Resizes the reservation regardless of the limits. Use this to release memory, or to take over bytes from
  /// another reservation.
  void resize(std::size_t bytes);
  /// Waits until `bytes` fit in the budget, reserves them, and calls `on_granted`. The current reservation is
  /// released first, so that waiters cannot deadlock. Waiters with the same IP address are served in FIFO
  /// order. `on_granted` runs either immediately or on a thread that releases memory, and must not call into
  /// the budget.
  void resize_when_available(std::size_t bytes, std::function<void()> on_granted);

 private:
  friend class memory_budget;

  const std::shared_ptr<memory_budget> budget_;
  const client_address address_;
  // Guarded by the budget's mutex.
  std::size_t charged_bytes_ = 0;
  bool is_waiting_ = false;
};

/// Returns the error for data that does not fit in the memory budget. `consequence` describes what happened
/// to the call.
error buffers_full_error(std::size_t bytes, const std::string& consequence);

}  // namespace troupe::gateway
