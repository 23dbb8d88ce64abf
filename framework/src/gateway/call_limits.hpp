// Limits the calls and streams in flight at one gateway port, both in total and per client IP address, so
// that one client cannot lock out the others. The classes do no I/O, and are thread-safe.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/gateway/interface/options.hpp>

#include "gateway/client_address.hpp"

namespace troupe::gateway {

/// Counts how much of a resource is in use, in total and by each address. It must outlive its permits.
class usage_counter {
 public:
  /// Counts as usage until it is destroyed or replaced.
  class permit {
   public:
    permit() = default;
    permit(permit&& other) noexcept { *this = std::move(other); }
    permit& operator=(permit&& other) noexcept;
    ~permit() { release(); }

   private:
    friend class usage_counter;
    void release();

    usage_counter* counter_ = nullptr;
    std::map<client_address, std::size_t>::iterator entry_;
    std::size_t amount_ = 0;
  };

  struct usage {
    std::size_t total, of_address;
  };

  /// Passes the current `usage` to `check`, which returns a `result<void>`, and adds `amount` if that
  /// succeeds. Both happen in one atomic step. REQUIRES: `amount` is positive.
  template <class Check>
  result<permit> try_add(const client_address& address, std::size_t amount, Check check) {
    const std::lock_guard lock(mutex_);
    if (const auto allowed = check(usage_of(address)); !allowed) return allowed.error();
    return make_permit(address, amount);
  }
  /// Adds one unit, regardless of any limit.
  permit add(const client_address& address);
  std::size_t total() const;

 private:
  // The following functions require `mutex_` to be held.
  usage usage_of(const client_address& address) const;
  permit make_permit(const client_address& address, std::size_t amount);

  mutable std::mutex mutex_;
  std::map<client_address, std::size_t> by_address_;
  std::size_t total_ = 0;
};
using permit = usage_counter::permit;

/// Each function returns `resource_exhausted` if its limit has been reached.
class call_limits {
 public:
  /// `config` must outlive this object.
  explicit call_limits(const options& config) : config_(config) {}

  result<permit> admit_call(const client_address& address);
  /// Streams have a limit of their own, so that idle subscribers cannot block unary calls.
  result<permit> admit_stream(const client_address& address);
  /// Counts the `bytes` that the parameters and metadata of an open stream take. A client that has no open
  /// streams may open one of any size. REQUIRES: `bytes` is positive.
  result<permit> charge_stream(const client_address& address, std::size_t bytes);
  bool is_idle() const { return calls_.total() == 0 && streams_.total() == 0; }

 private:
  const options& config_;
  usage_counter calls_, streams_, stream_bytes_;
};

/// Returns the error for a call that a draining gateway rejects.
error shutting_down_error();

}  // namespace troupe::gateway
