// Deadline-aware fair queue with load shedding. It holds the requests that wait for one resource: for their
// handlers to start, or for a permit of a semaphore or a thread pool.
//
// The queue has three states:
//
// - Normal: requests start first in, first out. The queue stays in this state as long as requests start
//   within 80% of their timeout.
// - Congested: a request has waited for 80% of its timeout, or has missed its deadline after a long wait. The
//   earliest deadline goes first, and the queue predicts when each request would start.
// - Shedding: some request was predicted to start too late. Requests are ordered by criticality, then by
//   fair share, then by deadline and shedding priority. A request with too little time left is rejected
//   (deadline check). The lowest-priority requests are rejected until all others can start within 80% of
//   their timeout (priority shedding).
//
// Fair queuing applies in every state. If a flow above its fair share adds requests to a queue in which a
// request has waited for 100 ms (a standing queue), other flows overtake them. That delays a request by at
// most 20% of its timeout, unless the queue is shedding, or is long and has been standing for longer than
// that timeout.
//
// framework/docs/concepts/overload-control.md describes the whole pipeline. The queue does no I/O and is not
// thread-safe.
//
// Sources: Moore, "An n Job, One Machine Sequencing Algorithm for Minimizing the Number of Late Jobs" (1968);
// Zhou et al., "Overload Control for Scaling WeChat Microservices" (SoCC 2018) for the shedding priorities.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include <troupe/method_traits.hpp>
#include <troupe/time.hpp>

#include "admission/admission_decision.hpp"
#include "admission/fair_share.hpp"
#include "admission/fifo_heap.hpp"
#include "admission/options.hpp"
#include "admission/sample_window.hpp"
#include "base/rpc/call_cost.hpp"

namespace troupe::admission {

/// A queue stays in the `congested` or `shedding` state for this long after it last saw a reason for that
/// state.
inline constexpr duration state_hold_time = std::chrono::seconds(1);

struct queued_request {
  std::uint32_t id = 0;       // chosen by the owner of the queue
  std::uint32_t method = 0;   // identifies the RPC method; timing estimates are kept per method
  float cost = rpc::no_cost;  // scales those estimates
  rpc::criticality criticality = rpc::criticality::normal;
  /// True if a request that was already admitted is waiting for this one. Such requests are shed last.
  bool is_reentrant = false;
  /// If false, the request is never rejected. A congested queue orders it as if it had the deadline of the
  /// request before it, so that it neither starves nor starves others.
  bool is_sheddable = true;
  /// If false, FIFO order ignores `chain_age`. The waiters of a mutex expect their order of arrival.
  bool is_ordered_by_chain = true;
  std::uint8_t depth = 0;  // see `concurrency_limit`
  flow_id flow = 0;
  float shedding_priority = 1;  // 0 to 1; lower values are shed first
  time_point arrived{};
  /// For a request sent by another handler, the time from the start of the top-level call until `arrived`. In
  /// FIFO order, requests are sorted by the start of their top-level call, not by their own arrival time.
  duration chain_age{0};
  time_point deadline = never;
  duration max_queue_delay{0};  // see `options::max_queue_delay`
  /// For a wait inside a handler, the time that the handler is expected to need after the wait, or 0.
  duration remaining_time{0};
};

class request_queue {
  struct estimates;

 public:
  /// A request that has left the queue for a worker. It must not outlive the queue.
  struct start {
    std::uint32_t id = 0;
    estimates* kind = nullptr;  // null if the request has expired
    time_point time{};
    bool has_overtaken = false;  // true if fair queuing moved the request forward
  };
  struct rejected_request {
    std::uint32_t id = 0;
    admission::rejection rejection;
  };

  explicit request_queue(const options& config) : options_(config) {}
  request_queue(request_queue&&) = default;
  request_queue& operator=(request_queue&&) = default;

  void set_max_concurrency(std::uint32_t limit) { options_.max_concurrency = limit; }

  bool empty() const { return heap_.empty(); }
  std::size_t size() const { return heap_.size(); }
  /// Returns the time at which the queue stops being congested, unless further signs of congestion extend it.
  time_point congested_until() const { return congested_until_; }

  /// Adds a request in O(log n), even if the queue is full. The next `pop` rejects any excess requests.
  void push(const queued_request& request, time_point now);
  /// Returns true if `shed` would now examine all requests. The owner should then remove the cancelled ones,
  /// or the queue would count their work and shed others to make time for them.
  bool needs_check(time_point now);
  /// Sheds the requests that cannot start in time, and appends them to `rejected`. Takes O(1), plus a
  /// periodic O(n log n) check while requests wait for long.
  void shed(time_point now, std::vector<rejected_request>& rejected);
  /// Calls `shed`, and then dequeues the request that should start next. Call it when a worker is free. The
  /// request may already be past its deadline. Takes O(log n), or O(n) if `min_depth` rules out some
  /// requests.
  ///
  /// If the result is `nullopt` although a request could start, call again at `next_start`.
  std::optional<start> pop(time_point now, std::vector<rejected_request>& rejected,
                           std::uint8_t min_depth = 0);
  /// Records that the worker that took `started` is free again, to estimate the work of similar requests.
  void record_work(const start& started, time_point now);
  /// Returns the earliest time at which `pop` will return another request. A congested queue spaces out the
  /// starts of handlers that await first and compute afterwards. Such handlers free their worker at once, so
  /// the queue would otherwise start more of them than the workers can finish.
  time_point next_start() const { return next_start_; }
  /// Records worker time spent on anything other than starting a request, such as resuming a handler.
  void record_resumed_work(duration work) { resumed_work_ += work; }
  /// Records the timing of a completed request, to estimate the cost of similar ones. `suspended` is the time
  /// at which its handler first suspended to await something, or `now` if it never did.
  void record_execution(const queued_request& request, time_point started, time_point suspended,
                        time_point now);
  /// Removes the requests for whose ids `should_remove` returns true. It is called once for each request.
  void remove_if(const std::function<bool(std::uint32_t)>& should_remove);

 private:
  enum class state : std::uint8_t { normal, congested, shedding };

  /// Timing estimates for one kind of request. Requests are of the same kind if they call the same method
  /// with similar timeouts (within a factor of four), because very different timeouts usually mean different
  /// amounts of work.
  struct estimates {
    // Samples of the time for which a request of this kind occupies a worker.
    sample_window worker_times;
    sample_window execution_times;
    // Worker time that a request of this kind uses after its handler first suspends.
    sample_window resumed_work;
    // The costs of the requests in `execution_times`, as seconds. Empty until one of them has had a cost.
    sample_window costs;
    bool has_costs = false;
    bool counts_toward_limit = true;  // of `options::max_concurrency`
    // Estimates that each call to `check` derives from the samples above. `work` is how long a request delays
    // those behind it, and `work_after_start` is the part of it that follows the handler's first suspension.
    // They apply to a request with the cost `mean_cost`.
    double mean_cost = 1;
    duration work{0};
    duration execution_time{0};
    duration work_after_start{0};
    /// Unset until a request of this kind comes close to timing out during the current congestion, and then
    /// the sequence number of the next request to arrive. The queue sheds requests to make time for this kind
    /// only if this is set. Otherwise a single request with a short deadline could get a whole batch
    /// rejected.
    std::optional<std::uint64_t> late_since;
  };
  struct entry : queued_request {
    estimates* kind = nullptr;
    std::uint64_t sequence = 0;
    duration overtaking_before{0};  // the value of `overtaking_work_` when the request arrived
    float priority = 1;             // `shedding_priority`, adjusted by fair queuing
    bool joined_standing_queue = false;
    time_point order_deadline{};
    // The sort key: the highest `tier` runs first, then the earliest `order_time`.
    std::uint8_t tier = 0;
    bool is_rejected = false;
    time_point order_time{};

    /// Adapts one of the estimates in `kind` to this request's cost.
    duration at_own_cost(duration estimate) const;
    duration work() const { return at_own_cost(kind->work); }
  };
  class checker;

  struct runs_before {
    bool operator()(const entry& a, const entry& b) const {
      return std::tie(b.tier, a.order_time, a.sequence) < std::tie(a.tier, b.order_time, b.sequence);
    }
  };
  using entry_heap = fifo_heap<entry, runs_before>;

  /// Returns the most requests that the queue may hold. That is `max_queue_size` plus one, because the size
  /// is checked while the request that is about to start is still in the queue.
  std::size_t capacity() const { return options_.max_queue_size + std::size_t{1}; }
  estimates& estimates_for(const queued_request& request);
  /// Returns the request's timeout without `remaining_time`, or `max_queue_delay` if that is shorter.
  static duration max_wait(const queued_request& request);
  duration execution_time(const entry& request) const;
  /// Returns the longest total wait after which the request is still expected to finish in time.
  duration longest_useful_wait(const entry& request) const;
  /// Returns the time after which the request counts as late: when it has waited for 80% of `max_wait`.
  static time_point late_at(const queued_request& request);
  void update_estimates(estimates& kind, time_point now) const;
  /// Returns true if the request arrived after similar requests had begun to run late. Only such requests are
  /// ordered by shedding priority, and only they are shed so that requests start with 20% of their timeout to
  /// spare. A one-off burst that is slightly too large therefore loses only the requests that do not fit.
  static bool arrived_in_overload(const entry& request) {
    return request.kind->late_since && request.sequence >= *request.kind->late_since;
  }
  void mark_late(estimates& kind, time_point now);
  /// Returns true if the request's flow is within its fair share, and the delay that it causes is known.
  bool may_overtake(const entry& request) const;
  /// Returns true if fair queuing may delay the request further.
  bool should_yield(const entry& request) const;
  void set_order(entry& request) const;
  /// Returns the first request with at least this depth, or null.
  const entry* find_first(std::uint8_t min_depth);
  bool has_late_request(time_point now);
  void update_congestion(time_point now);
  void update_fairness(time_point now);
  /// Switches to the state `next` and re-sorts the queue for it.
  void enter(state next);
  void check(time_point now, std::vector<rejected_request>& rejected);

  options options_;
  entry_heap heap_;
  std::uint64_t next_sequence_ = 0;
  std::map<std::uint64_t, estimates> estimates_;
  fair_share flows_;
  bool is_fair_ = false;           // true while fair queuing orders a queue that is not shedding
  time_point fair_since_{};        // when `is_fair_` last became true
  duration fair_for_{0};           // the time from then until the last check
  duration overtaking_work_{0};    // the total work of the requests that fair queuing has moved forward
  duration largest_overtaker_{0};  // the largest work that one of the queued requests would add to that total
  std::uint8_t max_depth_ = 0;     // an upper bound on the depth of the queued requests

  state state_ = state::normal;
  time_point congested_until_{};
  time_point shedding_until_{};
  /// A lower bound on when the first queued request will have waited too long (see `late_at`).
  time_point earliest_late_ = never;
  time_point last_deadline_{};  // of the latest sheddable request
  time_point next_check_{};
  time_point next_flow_update_{};
  time_point next_start_{};
  duration resumed_work_{0};  // time that handlers ran after an await, not yet attributed to a request
};

}  // namespace troupe::admission
