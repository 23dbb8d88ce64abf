// The accounts of start-time fair queuing: how far each flow is ahead of an equal share of a resource.
//
// Source: Goyal, Vin and Cheng, "Start-time Fair Queueing" (SIGCOMM 1996).
#pragma once

#include <algorithm>
#include <cstdint>
#include <unordered_map>
#include <utility>

#include <troupe/time.hpp>

namespace troupe::admission {

/// Identifies a flow: all requests that one original caller causes by calling one method. The ID has only 16
/// bits, which bounds the number of flows that a replica has to track.
using flow_id = std::uint16_t;

/// Only flows that have had to wait have an account. Not thread-safe.
class fair_share {
 public:
  /// A flow may be this far ahead without yielding to others.
  static constexpr duration quantum = std::chrono::milliseconds(20);

  /// Charges the time for which a request holds the resource. A negative time corrects an estimate.
  void charge(flow_id flow, duration work) {
    const auto found = accounts_.find(flow);
    if (found == accounts_.end()) return;
    found->second.lead += work;
    found->second.is_active = true;
    unshared_ += work;
  }
  /// Reports a queued request to the next `settle`.
  void mark_waiting(flow_id flow) { accounts_[flow].is_active = true; }
  /// Credits each flow with an equal share of the work that was charged since the last call. O(flows).
  void settle() {
    constexpr duration max_lead = std::chrono::seconds(1);  // so that a past surge is soon forgiven
    const duration share = std::max(unshared_, duration::zero()) / std::max(sharers_, 1);
    unshared_ = std::min(unshared_, duration::zero());
    sharers_ = 0;
    for (auto next = accounts_.begin(); next != accounts_.end();) {
      auto& [lead, is_active] = next->second;
      sharers_ += is_active;
      lead = std::clamp(lead - share, duration::zero(), max_lead);
      next = std::exchange(is_active, false) || lead > duration::zero() ? std::next(next)
                                                                        : accounts_.erase(next);
    }
  }
  /// Returns how far the flow is ahead, beyond the quantum.
  duration excess_of(flow_id flow) const {
    const auto found = accounts_.find(flow);
    return found == accounts_.end() ? duration::zero()
                                    : std::max(found->second.lead - quantum, duration::zero());
  }
  std::size_t size() const { return accounts_.size(); }

 private:
  struct account {
    duration lead{0};
    bool is_active = false;  // the flow has waited or been charged since the last `settle`
  };

  std::unordered_map<flow_id, account> accounts_;
  duration unshared_{0};
  int sharers_ = 0;  // the flows that were active at the last `settle`
};

}  // namespace troupe::admission
