// What became of a service's calls since the start, and of the attempts at each of its replicas.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/balancing/replica.hpp>
#include <troupe/base/time.hpp>

#include "base/method_metrics.hpp"
#include "router/core/call_state.hpp"

namespace troupe::router {

/// How many attempts ended so, by retry::attempt_outcome.
using fate_totals = std::array<std::uint64_t, 5>;

class service_metrics {
 public:
  /// At a call's end, while its attempts are known.
  void count(const call_state& call, code how, time_point now);
  /// Of a call that there was no room for.
  void count_refused(std::uint32_t method_index, std::string_view method_name) {
    calls_.of(method_index, method_name).end(code::resource_exhausted);
  }

  const std::vector<method_totals>& methods() const { return calls_.methods(); }
  /// Of a replica that is there: `life` is that of its index.
  fate_totals attempts_at(balancing::replica_index replica, std::uint32_t life) const;

 private:
  struct entry {
    std::uint32_t life = 0;
    fate_totals ended{};
  };

  method_metrics calls_;
  std::vector<entry> replicas_;
};

/// A service as metrics show it.
struct service_account {
  struct replica {
    std::string name;
    std::uint32_t in_flight = 0;  // own attempts
    fate_totals attempts{};
  };

  std::string service;
  std::vector<method_totals> methods;
  std::vector<replica> replicas;
  std::uint64_t ejections = 0;
  std::uint32_t calls = 0;  // under way
  double retry_budget = 0;  // attempts
};

}  // namespace troupe::router
