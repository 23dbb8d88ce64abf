// The traffic policies that a node currently knows, for the threads that make calls. A stub applies the
// settings of its method here, before the application's own overrides. The routers apply the rest.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string_view>

#include "base/rpc/traffic_policy.hpp"
#include "router/calls/call.hpp"

namespace troupe::router {

/// Thread-safe.
class policy_directory {
 public:
  /// REQUIRES: `policies` is not null.
  void replace(std::shared_ptr<const rpc::traffic_policies> policies);
  std::shared_ptr<const rpc::traffic_policies> all() const;
  /// Returns the number of calls to `replace` so far.
  std::uint64_t version() const { return version_.load(std::memory_order_acquire); }

  /// Overrides the timeout, retries and hedging in `spec`, if its service has a policy.
  void apply_to(call_spec& spec) const {
    if (const auto filter = filter_.load(std::memory_order_relaxed); filter != 0)
      if ((filter & filter_bit(spec.service_name)) != 0) look_up(spec);
  }

 private:
  static std::uint64_t filter_bit(std::string_view service);
  void look_up(call_spec& spec) const;

  mutable std::mutex mutex_;  // guards `policies_`
  std::shared_ptr<const rpc::traffic_policies> policies_ = std::make_shared<rpc::traffic_policies>();
  std::atomic<std::uint64_t> version_{0};
  /// A Bloom filter of the services whose policies have settings for methods, so that calls to most others
  /// take no lock.
  std::atomic<std::uint64_t> filter_{0};
};

}  // namespace troupe::router
