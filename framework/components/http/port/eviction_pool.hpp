// Bounds the memory that waits for a client to act: idle connections, unfinished requests and unread output.
//
// If such memory could fill a budget, a few stalled clients would block all others. A full pool therefore
// rejects nothing, and evicts the members with the largest product of size and waiting time. That product is
// weighted by all that the member's address holds, or else a flood of small requests would push out every TLS
// handshake. It does no I/O.
//
// Source: Envoy's reset of the streams that use the most memory, and nginx's reuse of idle connections.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "http/port/client_address.hpp"
#include "runtime/budget.hpp"

namespace troupe::http {

/// All sizes are in bytes. Must be used on one event loop, unless noted otherwise.
class eviction_pool : public std::enable_shared_from_this<eviction_pool> {
 public:
  /// A connection or a request. It must not outlive its pool.
  class member {
   public:
    /// `evict` must destroy this member, and may destroy others.
    member(eviction_pool& pool, const client_address& address, std::function<void()> evict);
    member(const member&) = delete;
    ~member() { leave(); }

    eviction_pool& pool() const { return *pool_; }
    void move_to(eviction_pool& pool);
    /// The wait restarts if the member was empty, or shrinks by at least 1 KiB.
    void resize(std::size_t bytes);
    void restart_wait() { waiting_since_ = ++pool_->clock_; }
    /// Returns a budget in which any thread can count more memory for this member, and then call `on_growth`.
    /// That memory alone does not mean that the member is waiting. Call it after the last `move_to`.
    runtime::budget_ptr extra_memory();

   private:
    friend eviction_pool;

    void join(eviction_pool& pool);
    void leave();
    std::size_t size() const { return memory_.size() + (extra_ ? extra_->used() : 0); }

    eviction_pool* pool_ = nullptr;
    std::size_t index_ = 0;  // in `members_`
    std::uint64_t waiting_since_ = 0;
    runtime::permit memory_;
    runtime::budget_ptr extra_;
    const client_address address_;
    const std::function<void()> evict_;
  };

  /// The pools of `loop_count` event loops share the limit of `memory`, up to `max_bytes`. `on_full` may be
  /// called on any thread, and must arrange for a later call of `evict`.
  eviction_pool(runtime::budget_ptr memory, std::size_t max_bytes, std::size_t loop_count,
                std::function<void()> on_full);

  /// If the pool is full, evicts members until an eighth of it is free. Returns their number.
  std::size_t evict();

  // The following functions are thread-safe.
  std::size_t limit() const;
  void on_growth();
  bool is_half_full() const { return exceeds_limit(2 * own_->used()); }
  /// Returns true if `bytes` more must be rejected after all, because eviction does not keep up.
  bool would_overflow(std::size_t bytes) const { return exceeds_limit((own_->used() + bytes) / 3 * 2); }

 private:
  /// A smaller pool could not complete a TLS handshake and a request.
  static constexpr std::size_t min_limit = 256u << 10;

  bool exceeds_limit(std::size_t bytes) const { return bytes > min_limit && bytes > limit(); }

  const runtime::budget_ptr shared_, own_;
  const std::size_t max_bytes_, loop_count_;
  const std::function<void()> on_full_;
  std::atomic<bool> is_eviction_due_{false};
  std::vector<member*> members_;  // null at `free_indices_`
  std::vector<std::size_t> free_indices_;
  std::uint64_t clock_ = 0;  // counts the waits that have started
};

}  // namespace troupe::http
