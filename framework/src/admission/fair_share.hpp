// Max-min fairness between flows: finds the flows that send more than their fair share of a replica's work.
//
// A flow is all requests that one original caller causes by calling one method. The fair share is the largest
// amount that every flow could be given without exceeding what the replica executes. A flow that sends less
// leaves the rest to the others. All totals are halved at a fixed interval, so old traffic is forgotten.
//
// Source: Bertsekas and Gallager, "Data Networks" (1992), section 6.5.2.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include <troupe/base/time.hpp>

namespace troupe::admission {

/// 16 bits, as on the wire. This bounds the memory that callers can cause.
using flow_id = std::uint16_t;

class fair_share {
 public:
  static constexpr duration half_life = std::chrono::seconds(2);

  void record_arrival(flow_id flow, duration work, time_point now);
  void record_start(duration work) { started_ += to_seconds(work); }

  /// The number of flows with recent traffic.
  std::size_t size() const { return demands_.size(); }
  /// Recomputes the fair share, in O(n log n) for n flows. The functions below use the latest result.
  void update();
  bool is_exceeded_by(flow_id flow) const { return demand_of(flow) > share_; }
  /// The flow's fraction of all arriving work, from 0 to 1.
  double fraction_of(flow_id flow) const { return total_ > 0 ? demand_of(flow) / total_ : 0; }
  /// Whether the flow sends over half of the work while other flows are sending too.
  bool dominates(flow_id flow, time_point now) const {
    return fraction_of(flow) > 0.5 && now < several_flows_until_;
  }

 private:
  double demand_of(flow_id flow) const;

  // All in seconds of work.
  std::unordered_map<flow_id, double> demands_;
  double started_ = 0;
  double share_ = 0;
  double total_ = 0;
  time_point last_decay_{};
  std::optional<flow_id> last_flow_;
  time_point several_flows_until_{};
};

}  // namespace troupe::admission
