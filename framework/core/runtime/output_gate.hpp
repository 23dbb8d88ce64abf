// An output gate holds back what a handler sends until the state that the handler has seen is durable. Each
// commit of a virtual actor has one. The idea and the name come from Cloudflare's Durable Objects.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

#include "runtime/run_queue.hpp"

namespace troupe::runtime {

/// Thread-safe, but only its actor may construct and resolve it.
class output_gate {
 public:
  /// Returns true until `resolve` is called.
  bool is_pending() const { return state_.load() == state::pending; }
  bool is_open() const { return state_.load() == state::open; }

  /// Runs `callback` on the thread that calls `resolve`, or at once if that has already happened.
  void when_resolved(std::function<void()> callback) {
    std::unique_lock lock(mutex_);
    if (is_pending()) return callbacks_.push_back(std::move(callback));
    lock.unlock();
    callback();
  }
  /// Opens the gate if `is_durable`, and otherwise closes it for good. Only the first call has an effect.
  void resolve(bool is_durable) {
    std::unique_lock lock(mutex_);
    if (is_pending()) state_ = is_durable ? state::open : state::failed;
    const auto callbacks = std::exchange(callbacks_, {});
    lock.unlock();
    for (const auto& callback : callbacks) callback();
  }

  const std::shared_ptr<run_queue> queue = run_queue::current();  // of the actor

 private:
  enum class state : std::uint8_t { pending, open, failed };

  std::atomic<state> state_ = state::pending;
  std::mutex mutex_;
  std::vector<std::function<void()>> callbacks_;
};

/// The newest gate of one actor, for code that may run on another thread or outlive the actor. Thread-safe.
class gate_source {
 public:
  /// Returns null if all of the actor's state is durable.
  std::shared_ptr<output_gate> get() const {
    const std::lock_guard lock(mutex_);
    return newest_;
  }
  void set(std::shared_ptr<output_gate> newest) {
    const std::lock_guard lock(mutex_);
    newest_.swap(newest);
  }

 private:
  mutable std::mutex mutex_;
  std::shared_ptr<output_gate> newest_;
};

}  // namespace troupe::runtime
