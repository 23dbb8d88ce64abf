// Limits the calls in flight at one port, so that one client address cannot lock out the others.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string>

#include <kj/async.h>

#include <troupe/base/result.hpp>

#include "gateway/client_address.hpp"

namespace troupe::gateway {

/// For the gateway's thread only. It must outlive the results of `count` and `charge_stream`.
class inflight_tracker {
 public:
  /// One address may have nine tenths of `max_calls`, and open streams with requests of `stream_bytes_max`.
  inflight_tracker(std::size_t max_calls, std::size_t stream_bytes_max)
      : most_(max_calls), stream_bytes_max_(stream_bytes_max) {}

  /// Why a new call must be rejected: unavailable during a drain, resource_exhausted at the limit.
  std::optional<error> refusal(const client_address& address) const {
    if (is_draining_)
      return error{code::unavailable,
                   "this gateway is shutting down; the call was not executed, so send it to another gateway"};
    if (const auto own = usage_of(calls_, address); own >= most_ - most_ / 10)
      return error{code::resource_exhausted,
                   "this address has " + std::to_string(own) +
                       " calls in flight, its share of gateway.max_calls; this one was not executed"};
    if (now_ < most_) return std::nullopt;
    return error{code::resource_exhausted,
                 std::to_string(now_) +
                     " calls are under way at this gateway (gateway.max_calls); this one was not executed"};
  }
  /// One more, for as long as the result lives.
  auto count(const client_address& address) {
    ++now_;
    ++calls_[address];
    return kj::defer([this, address] {
      release(calls_, address, 1);
      if (--now_ > 0) return;
      KJ_IF_MAYBE (waiting, waiting_) (*waiting)->fulfill();
    });
  }
  /// Why a stream with a request of `bytes` must be rejected. An address's first stream may have any size.
  std::optional<error> stream_refusal(const client_address& address, std::size_t bytes) const {
    const auto own = usage_of(stream_bytes_, address);
    if (own == 0 || own + bytes <= stream_bytes_max_) return std::nullopt;
    return error{
        code::resource_exhausted,
        "the parameters and metadata of this address's open streams would take " +
            std::to_string(own + bytes) +
            " bytes, more than a quarter of gateway.max_buffer_bytes_per_address; the call was not executed"};
  }
  /// Charges `bytes`, which must be positive, for as long as the result lives.
  auto charge_stream(const client_address& address, std::size_t bytes) {
    stream_bytes_[address] += bytes;
    return kj::defer([this, address, bytes] { release(stream_bytes_, address, bytes); });
  }
  /// Rejects new calls from now on. Resolves when the last call in flight has completed. Call it once.
  kj::Promise<void> drain() {
    is_draining_ = true;
    if (now_ == 0) return kj::READY_NOW;
    auto pair = kj::newPromiseAndFulfiller<void>();
    waiting_ = kj::mv(pair.fulfiller);
    return pair.promise.then([] { return kj::evalLast([] {}); });
  }

 private:
  using usage = std::map<client_address, std::size_t>;

  static std::size_t usage_of(const usage& table, const client_address& address) {
    const auto found = table.find(address);
    return found == table.end() ? 0 : found->second;
  }
  static void release(usage& table, const client_address& address, std::size_t amount) {
    const auto found = table.find(address);
    found->second -= amount;
    if (found->second == 0) table.erase(found);
  }

  const std::size_t most_, stream_bytes_max_;
  usage calls_, stream_bytes_;
  std::size_t now_ = 0;
  bool is_draining_ = false;
  kj::Maybe<kj::Own<kj::PromiseFulfiller<void>>> waiting_;
};

}  // namespace troupe::gateway
