// Max-min fairness between flows: finds the flows that send more than their fair share of a replica's work.
//
// A flow is all requests that one original caller causes by calling one method. The fair share is the largest
// amount that every flow could be given without exceeding what the replica executes. A flow that sends less
// leaves the rest to the others. All totals are halved at a fixed interval, so old traffic is forgotten.
//
// Flows above the share lose requests until each gets the same amount of work, as in core-stateless fair
// queuing. The random number that decides about a request is its shedding priority.
//
// Sources: Bertsekas and Gallager, "Data Networks" (1992), section 6.5.2; Stoica, Shenker and Zhang,
// "Core-Stateless Fair Queueing" (SIGCOMM 1998).
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <unordered_map>

#include <troupe/time.hpp>

namespace troupe::admission {

/// Identifies a flow: all requests that one original caller causes by calling one method. The ID has only 16
/// bits, which bounds the number of flows that a replica has to track.
using flow_id = std::uint16_t;

class fair_share {
 public:
  static constexpr duration half_life = std::chrono::seconds(2);

  void record_arrival(flow_id flow, duration work, double shedding_priority, time_point now);
  void record_start(flow_id flow, duration work);

  /// Returns the number of flows (pairs of original caller and method) that have sent requests recently.
  std::size_t size() const { return demands_.size(); }
  /// Reports a queued request to the next `update`.
  void record_waiting(flow_id flow, duration work);
  /// Decides which flows exceed their share, in O(n log n) for n flows. The functions below use the result.
  ///
  /// A flow starts to exceed its share when it sends a quarter more, and stops when it sends
  /// less than the share. Random variation thus does not put a flow that is near its share behind a surge.
  ///
  /// The flow with the most waiting work also exceeds its share if it gets at least an equal part of the
  /// capacity. Its callers may be sending no more than the replica executes only because they wait for each
  /// response.
  void update();
  bool is_exceeded_by(flow_id flow) const;
  /// Returns a request's shedding priority, raised so that all flows above the share have the same amount of
  /// work above any given priority. The result is in [0, 1], and unchanged for the largest flow.
  double fair_priority(flow_id flow, double shedding_priority) const;
  /// Returns the fraction of all arriving work, from 0 to 1, that comes from `flow` (one pair of original
  /// caller and method).
  double fraction_of(flow_id flow) const { return total_demand_ > 0 ? demand_of(flow) / total_demand_ : 0; }
  /// Returns true if the flow (one caller and method) sends over half of all arriving work, and other flows
  /// have sent requests recently too.
  bool is_dominant(flow_id flow, time_point now) const {
    return fraction_of(flow) > 0.5 && now < several_flows_until_;
  }

 private:
  struct demand {
    double work = 0;
    double work_by_rank = 0;  // the same, with each request weighted by 1 minus its shedding priority
    double started_work = 0;
    duration waiting{0};
    bool exceeds_share = false;
    /// Returns the work per unit of shedding priority. It is above `work` if the flow's lowest priorities
    /// were already shed, by client-side throttling or by an upstream service.
    double density() const;
  };

  double demand_of(flow_id flow) const;
  double compute_share() const;

  // Amounts of work, in seconds of worker time. `demands_` holds the work that each flow (one caller calling
  // one method) has sent recently.
  std::unordered_map<flow_id, demand> demands_;
  double started_work_ = 0;
  double total_demand_ = 0;
  double max_density_ = 0;  // of the flows that exceed the share
  time_point last_decay_{};
  std::optional<flow_id> last_flow_;
  time_point several_flows_until_{};
};

}  // namespace troupe::admission
