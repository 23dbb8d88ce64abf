// Limits the calls in flight at one gateway port, both in total and per client IP address, so that one client
// cannot lock out the others. Graceful shutdown also uses it to wait for those calls.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include <kj/async.h>

#include <troupe/base/result.hpp>

#include "gateway/client_address.hpp"

namespace troupe::gateway {

/// Limits the calls in flight at one gateway port, in total and per client IP address. Must be used only on
/// the gateway's thread, and must outlive the guards returned by `track_call` and `charge_stream`.
class inflight_tracker {
 public:
  /// One client IP address may use 90% of `max_calls`. `max_stream_bytes` limits the total size of the
  /// parameters and metadata of one IP address's open streams.
  inflight_tracker(std::size_t max_calls, std::size_t max_stream_bytes)
      : max_calls_(max_calls), max_stream_bytes_(max_stream_bytes) {}

  /// Returns an error if a new call from `address` must be rejected: `unavailable` during graceful shutdown,
  /// or `resource_exhausted` if too many calls are in flight.
  std::optional<error> check_call(const client_address& address) const {
    if (is_draining_)
      return error{code::unavailable,
                   "this gateway is shutting down; the call was not executed, so send it to another gateway"};
    if (const auto address_calls = usage_of(calls_by_address_, address);
        address_calls >= max_calls_ - max_calls_ / 10)
      return error{code::resource_exhausted, "this client address has " + std::to_string(address_calls) +
                                                 " calls in flight, the limit for one address (90% of "
                                                 "gateway.max_calls); the call was not executed"};
    if (total_calls_ < max_calls_) return std::nullopt;
    return error{code::resource_exhausted,
                 "this gateway has " + std::to_string(total_calls_) +
                     " calls in flight, the limit set by gateway.max_calls; the call was not executed"};
  }
  /// Counts a call as in flight until the returned guard is destroyed.
  auto track_call(const client_address& address) {
    ++total_calls_;
    ++calls_by_address_[address];
    return kj::defer([this, address] {
      release(calls_by_address_, address, 1);
      if (--total_calls_ > 0) return;
      KJ_IF_MAYBE (fulfiller, drained_) (*fulfiller)->fulfill();
    });
  }
  /// Returns an error if a new stream would put the open streams of the client at `address` over their memory
  /// limit, `max_stream_bytes_`. `bytes` is the size of the new stream's parameters and metadata. A client
  /// that has no open streams may open one of any size.
  std::optional<error> check_stream(const client_address& address, std::size_t bytes) const {
    const auto address_bytes = usage_of(stream_bytes_by_address_, address);
    if (address_bytes == 0 || address_bytes + bytes <= max_stream_bytes_) return std::nullopt;
    return error{
        code::resource_exhausted,
        "too many open streams from this address: their parameters and metadata would take " +
            std::to_string(address_bytes + bytes) +
            " bytes, more than a quarter of gateway.max_buffer_bytes_per_address; the call was not executed"};
  }
  /// Counts `bytes` toward the client's limit for open streams until the returned guard is destroyed.
  /// REQUIRES: `bytes` is positive.
  auto charge_stream(const client_address& address, std::size_t bytes) {
    stream_bytes_by_address_[address] += bytes;
    return kj::defer([this, address, bytes] { release(stream_bytes_by_address_, address, bytes); });
  }
  /// Rejects new calls from now on. Resolves when the last call in flight has completed. Call this at most
  /// once.
  kj::Promise<void> drain() {
    is_draining_ = true;
    if (total_calls_ == 0) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    drained_ = kj::mv(pair.fulfiller);
    return pair.promise.then([] { return kj::evalLast([] {}); });
  }

 private:
  using usage_map = std::map<client_address, std::size_t>;

  static std::size_t usage_of(const usage_map& table, const client_address& address) {
    const auto found = table.find(address);
    return found == table.end() ? 0 : found->second;
  }
  static void release(usage_map& table, const client_address& address, std::size_t amount) {
    const auto found = table.find(address);
    found->second -= amount;
    if (found->second == 0) table.erase(found);
  }

  const std::size_t max_calls_, max_stream_bytes_;
  usage_map calls_by_address_, stream_bytes_by_address_;
  std::size_t total_calls_ = 0;
  bool is_draining_ = false;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> drained_;
};

}  // namespace troupe::gateway
