// The queue of admitted requests that wait to start, with the stages of overload control that act on it.
//
// It has three states:
//
//   normal     First in, first out, without predictions. A load that a plain FIFO server handles with a fifth
//              of each timeout to spare never leaves this state.
//   congested  A request has waited for four fifths of its timeout, or has missed its deadline after a long
//              wait. The earliest deadline goes first, and the queue predicts when each request would start.
//   shedding   Some request was predicted to start too late. Requests start in order of criticality, then
//              flows within their fair share first (fair queuing), then by deadline and level. A request with
//              too little time left is rejected (deadline check). The lowest priorities are rejected until
//              all others start with a fifth of their timeout to spare (priority shedding).
//
// framework/docs/overload.md describes the whole pipeline. Sans-IO and not thread-safe.
//
// Sources: Moore, "An n Job, One Machine Sequencing Algorithm for Minimizing the Number of Late Jobs" (1968);
// Zhou et al., "Overload Control for Scaling WeChat Microservices" (SoCC 2018) for the levels.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include <troupe/admission/options.hpp>
#include <troupe/base/time.hpp>
#include <troupe/rpc/criticality.hpp>

#include "admission/admission_decision.hpp"
#include "admission/fair_share.hpp"
#include "admission/sample_window.hpp"

namespace troupe::admission {

struct queued_request {
  std::uint32_t id = 0;      // chosen by the owner of the queue
  std::uint32_t method = 0;  // the queue keeps estimates for each distinct value
  rpc::criticality criticality = rpc::criticality::normal;
  bool is_reentrant = false;  // see arriving_request; it ranks above critical requests
  flow_id flow = 0;
  float level = 1;  // 0 to 1; see troupe/detail/rpc/shedding_level.hpp
  time_point arrived{};
  /// The age of its call chain on arrival. "First in" counts from the start of the chain.
  duration age{0};
  time_point deadline = never;
};

class request_queue {
 public:
  struct rejected_request {
    std::uint32_t id = 0;
    admission::rejection rejection;
  };

  explicit request_queue(const options& config) : options_(config) {}
  request_queue(request_queue&&) = default;
  request_queue& operator=(request_queue&&) = default;

  bool empty() const { return heap_.empty(); }
  std::size_t size() const { return heap_.size(); }
  /// The queue is congested until this time, unless new evidence extends it.
  time_point congested_until() const { return congested_until_; }

  /// O(log n). Limits are applied by the next `pop`.
  void push(const queued_request& request, time_point now);
  /// Call when a worker is free. Returns the id of the request to start, and appends the requests that were
  /// rejected. If it returns nothing and the queue is not empty, call again at `next_start`. The result may
  /// be past its deadline. O(log n), plus a periodic O(n log n) check while the queue is congested.
  std::optional<std::uint32_t> pop(time_point now, std::vector<rejected_request>& rejected);
  /// Handlers that await first and compute afterwards are cheap to start. A congested queue therefore spaces
  /// their starts by the work that will follow, and starts nothing before this time.
  time_point next_start() const { return next_start_; }
  /// Call after each piece of work that is not the start of a request, such as resuming a handler.
  void record_resumed_work(duration work) { resumed_work_ += work; }
  /// Call when a request has its response. `suspended` is when its first step ended, or `now` if that was
  /// all.
  void record_execution(const queued_request& request, time_point started, time_point suspended,
                        time_point now);
  /// Removes all requests, and returns their ids.
  std::vector<std::uint32_t> take_all();

 private:
  enum class state : std::uint8_t { normal, congested, shedding };

  /// The measurements for one kind of request: one method, with timeouts within a factor of four. Calls of a
  /// method with very different timeouts usually do different amounts of work.
  struct estimates {
    sample_window start_intervals;  // from the start of one such request to the next start in a backlog
    sample_window execution_times;
    sample_window resumed_work;  // the worker's time for such a request after its first suspension
    // As of the last check.
    duration work{0};
    duration execution_time{0};
    duration work_after_start{0};
    /// The next sequence number when such a request was first late in this congestion. Predictions reject
    /// requests only on behalf of a kind that was late, so one short deadline cannot get a batch rejected.
    std::optional<std::uint64_t> late_since;
  };
  struct entry : queued_request {
    estimates* kind = nullptr;
    std::uint64_t sequence = 0;
    // The order: the highest tier first, then the earliest time.
    std::uint8_t tier = 0;
    bool is_rejected = false;
    time_point order_time{};
  };
  struct start {
    estimates* kind;
    time_point time;
  };
  class checker;

  static bool runs_before(const entry& a, const entry& b);
  static bool runs_after(const entry& a, const entry& b) { return runs_before(b, a); }
  /// One more than max_queue_size, because it is checked just before a request starts.
  std::size_t capacity() const { return options_.max_queue_size + std::size_t{1}; }
  estimates& estimates_for(const queued_request& request);
  /// Its timeout, or max_queue_delay if that is shorter.
  duration max_wait(const queued_request& request) const;
  duration execution_time(const entry& request) const;
  /// The longest total wait after which it is still expected to finish in time.
  duration longest_useful_wait(const entry& request) const;
  /// When it has waited for four fifths of `max_wait`.
  time_point late_at(const queued_request& request) const;
  void record_start_interval(time_point now);
  /// Whether it arrived after its kind was first late. Only such requests are held to the margin and ordered
  /// by level, so a single burst that does not quite fit loses only its excess.
  static bool arrived_in_overload(const entry& request) {
    return request.kind->late_since && request.sequence >= *request.kind->late_since;
  }
  void mark_late(estimates& kind, time_point now);
  void set_order(entry& request) const;
  bool has_late_request(time_point now);
  void update_congestion(time_point now);
  /// Also sorts the queue for that state.
  void enter(state next);
  void check(time_point now, std::vector<rejected_request>& rejected);

  options options_;
  std::vector<entry> heap_;
  std::uint64_t next_sequence_ = 0;
  std::map<std::pair<std::uint32_t, int>, estimates> estimates_;
  fair_share flows_;
  std::optional<start> last_start_;  // set if other requests were waiting at that time

  state state_ = state::normal;
  time_point congested_until_{};
  time_point shedding_until_{};
  time_point earliest_late_ = never;  // no queued request is late before this time
  time_point next_check_{};
  time_point next_flow_update_{};
  time_point next_start_{};
  duration resumed_work_{0};  // since a request that had been suspended last ended
};

}  // namespace troupe::admission
