// A limit on the unfinished handlers of a service, which call cycles cannot deadlock.
//
// At the limit, a request may still start if it is nested more deeply than all running ones, because they may
// be waiting for it. The deepest handler's calls can therefore always start. The limit is exceeded by
// at most one handler for each depth.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "base/rpc/call_chain.hpp"

namespace troupe::admission {

/// A request's `depth` is the length of its call chain, up to `rpc::max_chain_length`. Not thread-safe.
class concurrency_limit {
 public:
  /// The depth of a request that neither waits for the limit nor counts toward it.
  static constexpr std::uint8_t exempt = 255;

  /// A `limit` of 0 means no limit.
  explicit concurrency_limit(std::uint32_t limit) : limit_(limit) {}

  void on_start(std::uint8_t depth) {
    if (depth != exempt) ++running_, ++running_by_depth_[depth];
  }
  void on_finish(std::uint8_t depth) {
    if (depth != exempt) --running_, --running_by_depth_[depth];
  }

  /// Returns the depth that a request needs to start now, which is 0 below the limit.
  std::uint8_t min_depth() const {
    if (limit_ == 0 || running_ < limit_) return 0;
    const auto deepest = std::find_if(running_by_depth_.rbegin(), running_by_depth_.rend(),
                                      [](std::uint32_t count) { return count > 0; });
    return static_cast<std::uint8_t>(running_by_depth_.rend() - deepest);
  }

 private:
  std::uint32_t limit_;
  std::uint32_t running_ = 0;
  std::array<std::uint32_t, rpc::max_chain_length + 1> running_by_depth_{};
};

}  // namespace troupe::admission
