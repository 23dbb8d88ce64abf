// A fair queue with load shedding. It holds the requests that wait for one resource: for their handlers to
// start, or for a permit of a semaphore or a thread pool.
//
// - A patient queue rejects a request only when its time is up. Half of the work starts first in, first out,
//   and the other half by criticality and fairness.
// - A strict queue starts requests by criticality, fairness and shedding priority, and rejects those that
//   have waited for a tenth of their timeout.
//
// `overload_state` decides which applies. framework/docs/concepts/overload-control.md gives an overview.
//
// Sources: Maurer, "Fail at Scale" (2015) for the long and the short queue timeout; Zhou et al., "Overload
// Control for Scaling WeChat Microservices" (SoCC 2018) for the shedding priorities.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/method_traits.hpp>
#include <troupe/time.hpp>

#include "admission/adaptive_limit.hpp"
#include "admission/admission_decision.hpp"
#include "admission/bottleneck.hpp"
#include "admission/concurrency_limit.hpp"
#include "admission/fair_share.hpp"
#include "admission/options.hpp"
#include "admission/overload_state.hpp"

namespace troupe::admission {

/// Returns the time at which a request has used 95% of its timeout. Its caller's deadline passes slightly
/// before the replica's, so from then on the request counts as timed out.
constexpr time_point time_is_up_at(time_point arrived, time_point deadline) {
  return deadline - (deadline - arrived) / 20;
}

struct queued_request {
  std::uint32_t id = 0;      // chosen by the owner of the queue
  std::uint32_t method = 0;  // identifies the RPC method
  rpc::criticality criticality = rpc::criticality::normal;
  /// True if a request that was already admitted is waiting for this one. Such requests are shed last.
  bool is_reentrant = false;
  /// If false, FIFO order ignores `chain_age`. The waiters of a mutex expect their order of arrival.
  bool is_ordered_by_chain = true;
  std::uint8_t depth = 0;  // see `concurrency_limit`
  flow_id flow = 0;
  float shedding_priority = 1;  // 0 to 1; lower values are shed first
  time_point arrived{};
  /// For a request sent by another handler, the time from the start of the top-level call until `arrived`. In
  /// FIFO order, requests are sorted by the start of their top-level call, not by their own arrival time.
  duration chain_age{0};
  time_point deadline = never;  // A request without a deadline is rejected only if the queue is full.
  duration max_queue_delay{0};  // see `options::max_queue_delay`
};

/// Does no I/O, and is not thread-safe.
class request_queue {
  struct lane;
  struct hot_spot;

 public:
  /// A request that has left the queue. Pass it to `finish` exactly once.
  struct start {
    std::uint32_t id = 0;
    flow_id flow = 0;
    bool was_fair = false;  // true if fair queuing has chosen the request
    lane* source = nullptr;
    time_point time{}, time_is_up{};
    duration waited{0}, timeout{0}, charged{0};
  };
  /// The `bottleneck`s toward which one handler counts.
  using visit_list = std::vector<std::pair<hot_spot*, bottleneck::visit>>;
  struct rejected_request {
    std::uint32_t id = 0;
    admission::rejection rejection;
  };
  enum class ending : std::uint8_t {
    completed,  // with a result or an error of its own
    abandoned,  // cancelled, shed while it waited for something else, or never run
  };

  /// `clock_offset` is the wall clock's time minus the steady clock's.
  explicit request_queue(const options& config, duration clock_offset = {})
      : options_(config), clock_offset_(clock_offset), state_(clock_offset), limit_(config.max_concurrency) {}
  request_queue(request_queue&&) = default;
  request_queue& operator=(request_queue&&) = default;

  bool empty() const { return size_ == 0; }
  std::size_t size() const { return size_; }
  time_point overloaded_until() const { return overloaded_until_; }

  /// Adds a request, even if the queue is full. The next review rejects any excess.
  void push(const queued_request& request, time_point now, request_features features = {});
  /// Returns true if `push` needs the request's features.
  bool has_bottlenecks() const { return !limiting_spots_.empty(); }
  /// Returns true if `shed` would now review all requests. The owner should first remove the cancelled ones.
  bool needs_review(time_point now) const { return size_ > 0 && now >= next_review_; }
  /// If a review is due, appends the requests that must go to `rejected`, and sorts the others. A review
  /// takes O(n log n), so the interval between reviews grows with n.
  void shed(time_point now, std::vector<rejected_request>& rejected);
  /// Calls `shed`, and then removes the first request that no concurrency limit holds back. Call it when a
  /// worker is free. O(methods with waiting requests).
  std::optional<start> pop(time_point now, std::vector<rejected_request>& rejected);
  /// Returns the time before which `pop` starts nothing. A handler that awaits first and computes afterward
  /// frees its worker at once, so an overloaded queue leaves a gap for that computation after each start.
  time_point next_start() const { return next_start_; }
  /// Records worker time spent on anything other than starting a request, such as resuming a handler.
  void record_resumed_work(duration work) { resumed_work_ += work; }
  /// Records the end of a request that has occupied a worker for `work`. Returns true if it has timed out,
  /// and its method's timeouts persist despite the adaptive limit.
  bool finish(const start& started, ending end, duration work, time_point now, const visit_list& visits = {});
  /// Record a wait of a started request for `resource`, such as a lock, at which it cannot be shed. Pass the
  /// same `visits` to these functions and to `finish`, after which they must not be called.
  void begin_wait(const start& started, visit_list& visits, const void* resource, request_features features,
                  time_point now);
  void end_wait(const start& started, visit_list& visits, const void* resource, duration waited,
                time_point now);
  /// Call this after `begin_wait` and `end_wait`. If that has turned a limit on, applies it to the waiting
  /// requests, whose features `features_of` returns by their ids.
  void apply_new_limit(const std::function<request_features(std::uint32_t)>& features_of);
  /// Removes the requests for whose ids `should_remove` returns true. It is called once for each request.
  void remove_if(const std::function<bool(std::uint32_t)>& should_remove);

 private:
  struct entry : queued_request {
    duration timeout{0};
    time_point late_at = never;  // when even a patient queue rejects the request
    std::uint64_t sequence = 0, starts_before = 0;
    // The sort key, as of the last review.
    int tier = 0;
    duration excess{0};
    time_point order_time{};

    /// Returns how long a strict queue lets the request wait.
    duration allowed_wait() const { return std::min(strict_wait(timeout), late_at - arrived); }
    bool has_waited(time_point now) const { return deadline != never && now - arrived > allowed_wait(); }
    bool operator<(const entry& other) const {
      return std::tie(other.tier, excess, order_time, sequence) <
             std::tie(tier, other.excess, other.order_time, other.sequence);
    }
  };
  /// The requests of one method that have the same depth and similar timeouts. They share an adaptive limit,
  /// which thus cannot block a handler's own nested calls, or hold back calls with much longer timeouts.
  struct lane {
    lane(std::uint8_t call_depth, duration clock_offset) : depth(call_depth), state(clock_offset) {}

    std::list<entry> waiting;
    std::uint8_t depth;
    adaptive_limit limit;
    overload_state state;                                          // see `state_of`
    duration mean_latency{0}, mean_work{0}, mean_resumed_work{0};  // averages over its handlers
    hot_spot* spot = nullptr;                                      // set if this is the lane of a `hot_spot`
  };
  /// A resource at which handlers of the lane `origin` wait, and the requests that its limit holds back.
  struct hot_spot {
    hot_spot(lane& parent, const void* awaited, duration timeout, duration clock_offset)
        : origin(parent), resource(awaited), limit(timeout), held(parent.depth, clock_offset) {
      held.spot = this;
    }

    lane& origin;
    const void* resource;
    bottleneck limit;
    lane held;
    bool is_listed = false;  // in `limiting_spots_`
  };

  /// The size is checked while the request that is about to start is still in the queue.
  std::size_t capacity() const { return options_.max_queue_size + std::size_t{1}; }
  bool has_adaptive_limit(const lane& source, time_point now) const {
    return source.limit.is_on(now) && options_.max_concurrency == 0;
  }
  bool is_limited(const lane& source, time_point now) const {
    return source.spot != nullptr || has_adaptive_limit(source, now);
  }
  bool may_start(const lane& source, time_point now) const {
    return (!has_adaptive_limit(source, now) || source.limit.may_start(now)) &&
           (source.spot == nullptr || source.spot->limit.may_start());
  }
  /// A limited lane has its own state, until that is patient again. One method's dependency thus cannot get
  /// other methods shed.
  overload_state& state_of(lane& source, time_point now) {
    return is_limited(source, now) || !source.state.is_patient() ? source.state : state_;
  }
  void update_states(time_point now);
  void set_order(entry& request, const overload_state& state) const;
  void charge(const start& started, duration work);
  /// Returns true if the request's time is up or, under overload, if too little is left for its handler.
  bool is_late(const entry& request, lane& source, time_point now);
  bool is_surplus(const entry& request, lane& source, time_point now);
  rejected_request reject(const entry& request, lane& source, bool is_full, time_point now);
  void reject_excess(time_point now, std::vector<rejected_request>& rejected);
  void for_each(const auto& visit);
  void erase_if(const auto& should_erase);
  void pop_front(lane& source);

  // These are in hot_spots.cpp.
  /// Returns the lane of the first hot spot whose limit applies to a request of `origin`, or else `origin`.
  lane& choose_lane(lane& origin, request_features features, time_point now);
  void list_if_limiting(hot_spot& spot);
  void leave_spots(const start& started, const visit_list& visits, duration latency);
  void erase_if_unused(hot_spot& spot);

  options options_;
  duration clock_offset_;
  overload_state state_;
  time_point overloaded_until_{};
  concurrency_limit limit_;
  fair_share flows_;
  std::map<std::uint64_t, lane> lanes_;
  std::map<std::pair<const lane*, const void*>, hot_spot> spots_;  // by their origin and resource
  std::vector<hot_spot*> limiting_spots_;
  hot_spot* new_spot_ = nullptr;    // see `apply_new_limit`
  std::vector<lane*> busy_lanes_;   // those with waiting requests
  std::list<entry> spare_entries_;  // saves an allocation for each request
  std::size_t size_ = 0;
  std::uint64_t arrivals_ = 0, starts_ = 0;
  bool is_fair_ = false;  // true if a patient queue is in fair order until the next review
  /// The work that a patient queue must start in FIFO order before it is fair again.
  duration fifo_deficit_{0};
  time_point earliest_review_{}, next_review_ = never, next_start_{};
  duration resumed_work_{0};  // not yet charged to a request
};

}  // namespace troupe::admission
