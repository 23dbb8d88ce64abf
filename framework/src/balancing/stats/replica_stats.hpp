// What is known of one replica, whatever the method: our calls there, the load of others as last reported,
// how slow it is, and what its path costs. Side by side in two cache lines, since an event needs all of it.
//
// Load is what wants a worker. Requests whose handlers await something are none: the replica tells how many
// they are, and ours among them are taken for as many as their share of all is.
//
// Evidence fades toward what is usual among the replica's peers, never toward zero: an idle-looking report
// does not draw a herd, a busy-looking one does not starve its sender. What it amounts to at a given moment
// is in cost_model.hpp. Times are seconds since the evidence began.
#pragma once

#include <cmath>
#include <cstdint>

#include <troupe/detail/rpc/load_report.hpp>

namespace troupe::balancing {

struct alignas(64) replica_stats {
  std::uint32_t own = 0;  // calls of ours in flight
  std::uint32_t workers = 1, limit = 1;
  std::uint32_t samples = 0;  // answers with a latency, since it was added or came back
  float own_suspended = 0;    // of own: how many awaited something when it last told
  float shed = 0;             // share of its capacity cut for overload
  double quiet_since = 0;     // its last news, or the first call that was at work there after them
  double others = 0;          // others' load as last told
  double reported = -1;       // when those figures were taken; < 0: never
  double shed_at = 0;
  double warm_since = -1;   // < 0: it has nothing to warm up from
  double service = 0;       // smoothed service time, s; 0: unknown
  double service_at = 0;    // when that was true
  double path = 0;          // mean of round trip - wait - service, s, signed
  double last_answer = -1;  // < 0: never
  bool tried = false;       // a call of ours began there, whatever became of it

  /// Never answered since it was added.
  bool is_unseen() const { return last_answer < 0; }
  /// Calls of ours that want a worker there.
  double own_at_work() const {
    const double all = own;
    return all > own_suspended ? all - own_suspended : 0;
  }
  /// The share of its capacity that is still cut for overload.
  double capacity_cut(double seconds) const {
    constexpr double shed_fading = 1;  // s
    return shed * std::exp(-(seconds - shed_at) / shed_fading);
  }

  void began(double seconds);
  void ended() { --own; }

  /// Why its load was reported: what the report counts of ours depends on it.
  enum class asked_by : std::uint8_t { request, probe, bounce };
  /// False when newer figures are known already: a probe's answer that was overtaken.
  bool take_load(const rpc::load_report& load, asked_by why, double seconds);
  /// A sample of its service time where no report says it. `usual`: its peers', s. `decay`: s.
  void fold_service(double sample, double usual, double decay, double seconds);
  /// It refused for overload: its capacity is cut by half of what is left of it.
  void cut_capacity(double seconds);
};
static_assert(sizeof(replica_stats) == 128);

}  // namespace troupe::balancing
