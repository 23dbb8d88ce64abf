#include "admission/request_queue.hpp"

#include <algorithm>
#include <bit>
#include <queue>
#include <tuple>

#include "admission/concurrency_limit.hpp"

namespace troupe::admission {

namespace {

/// The fraction of its timeout that a request should have to spare when it starts.
constexpr double margin = 0.2;
/// Fair queuing applies once a request has waited this long. Like CoDel's interval, this separates a standing
/// queue from a short burst.
constexpr duration standing_delay = 100ms;
/// A queue of this size that has stood for a whole timeout is a surge rather than a burst. A shorter one can
/// come from a few callers that wait for their responses.
constexpr std::size_t min_surge_size = 32;
/// The interval between overload checks grows by this much for each entry that a check has to examine. This
/// limits the checks to a few percent of a core.
constexpr duration check_interval_per_entry = 2us;
/// During congestion, the queue leaves a gap between request starts. After a period in which the worker was
/// busy, this many requests may start without a gap to catch up.
constexpr int pacing_burst = 16;
/// The minimum worker time that fair queuing charges for a request. It matters while the cost of that kind of
/// request has not been measured yet.
constexpr duration min_work = 1us;

duration scaled(duration time, double factor) {
  return duration(static_cast<duration::rep>(static_cast<double>(time.count()) * factor));
}

duration timeout_of(const queued_request& request) {
  return std::max(request.deadline - request.arrived, duration::zero());
}

/// Returns the timeout without `remaining_time`. That is only an estimate, so some time is always left.
duration time_for_waiting(const queued_request& request) {
  const duration timeout = timeout_of(request);
  if (request.remaining_time == duration::zero()) return timeout;
  return std::max(timeout - request.remaining_time, scaled(timeout, margin));
}

}  // namespace

/// One load-shedding pass over the queue: predicts which requests would start too late, and rejects requests
/// accordingly. REQUIRES: the queue is sorted in the order in which requests will start.
class request_queue::checker {
 public:
  checker(request_queue& queue, time_point now, std::vector<rejected_request>& rejected)
      : queue_(queue), entries_(queue.heap_), options_(queue.options_), now_(now), rejected_(rejected) {}

  /// Returns true if some request would start too late unless others are shed.
  bool predicts_miss() const {
    duration work_ahead{0};
    for (const auto& request : entries_) {
      if (request.kind->late_since && work_ahead > time_to_spare(request)) return true;
      work_ahead += work_of(request);
    }
    return false;
  }

  /// Rejects queued requests until the remaining ones are expected to start in time.
  void shed() {
    duration work_ahead{0};
    for (std::size_t i = 0; i < entries_.size(); ++i) {
      auto& request = entries_[i];
      if (!request.is_sheddable) {
        work_ahead += work_of(request);
        continue;
      }
      if (!request.kind->late_since)
        candidates_.push(&request);
      else if (is_hopeless(i))
        reject(request, lateness_reason(request, duration::zero()), duration::zero());
      else if (options_.priority_shedding)
        work_ahead = shed_ahead_of(request, work_ahead);
      else if (work_ahead > std::max(allowed_wait(request), duration::zero()))
        reject(request, lateness_reason(request, work_ahead), work_ahead);
      if (!request.is_rejected) work_ahead += work_of(request);
    }
  }

  void enforce_size_limit() {
    std::vector<entry*> remaining;
    for (auto& request : entries_)
      if (!request.is_rejected) remaining.push_back(&request);
    if (remaining.size() <= queue_.capacity()) return;
    const auto excess = remaining.begin() + static_cast<std::ptrdiff_t>(queue_.capacity());
    std::nth_element(remaining.begin(), excess, remaining.end(), higher_priority{});
    for (auto lowest = excess; lowest != remaining.end(); ++lowest)
      reject(**lowest, reject_reason::queue_size_limit, duration::zero());
  }

 private:
  struct higher_priority {
    bool operator()(const entry* a, const entry* b) const {
      return std::tie(a->tier, a->priority, b->sequence) > std::tie(b->tier, b->priority, a->sequence);
    }
  };

  duration work_of(const entry& request) const {
    return options_.deadline_check ? request.work() : duration::zero();
  }
  /// Returns how much longer the request can wait and still meet its deadline and `max_queue_delay`. The
  /// result may be negative.
  duration time_to_spare(const entry& request) const {
    return queue_.longest_useful_wait(request) - (now_ - request.arrived);
  }
  /// Returns how much longer the request may wait in the queue. During sustained overload, this can be less
  /// than `time_to_spare`, because 20% of the timeout (`margin`) is reserved for the calls that the client
  /// makes after this one.
  duration allowed_wait(const entry& request) const {
    if (!options_.priority_shedding || !arrived_in_overload(request)) return time_to_spare(request);
    return std::min(time_to_spare(request),
                    scaled(time_for_waiting(request), 1 - margin) - (now_ - request.arrived));
  }

  /// Returns true if the request at `index` is not expected to finish in time even if it starts now. That
  /// estimate may be wrong, so for the last queued request of each priority tier, this returns true only once
  /// the request has actually waited for its maximum time.
  bool is_hopeless(std::size_t index) const {
    const auto& request = entries_[index];
    const bool is_last_of_tier = index + 1 == entries_.size() || entries_[index + 1].tier != request.tier;
    return is_last_of_tier ? now_ - request.arrived >= max_wait(request)
                           : allowed_wait(request) < duration::zero();
  }

  /// Rejects requests, lowest priority first, until `request` can start in time or is itself rejected. Only
  /// `request` and those ahead of it in the queue are considered. Returns the worker time still needed by the
  /// requests ahead of it.
  duration shed_ahead_of(entry& request, duration work_ahead) {
    candidates_.push(&request);
    while (!request.is_rejected && work_ahead > std::max(allowed_wait(request), duration::zero())) {
      auto& lowest = *candidates_.top();
      candidates_.pop();
      const bool is_for_delay = exceeds_queue_delay(request, work_ahead);
      reject(lowest, is_for_delay ? reject_reason::queue_delay_limit : shedding_reason(lowest), work_ahead);
      if (&lowest != &request) work_ahead -= work_of(lowest);
    }
    return work_ahead;
  }

  bool exceeds_queue_delay(const entry& request, duration further_wait) const {
    return request.max_queue_delay > duration::zero() &&
           now_ - request.arrived + further_wait >= request.max_queue_delay;
  }
  reject_reason lateness_reason(const entry& request, duration further_wait) const {
    if (exceeds_queue_delay(request, further_wait)) return reject_reason::queue_delay_limit;
    return further_wait >= time_to_spare(request) ? reject_reason::deadline_check : shedding_reason(request);
  }
  reject_reason shedding_reason(const entry& request) const {
    const bool is_dominant = options_.fair_queuing && queue_.flows_.is_dominant(request.flow, now_);
    return is_dominant ? reject_reason::fair_queuing : reject_reason::priority_shedding;
  }

  void reject(entry& request, reject_reason reason, duration expected_wait) {
    request.is_rejected = true;
    rejected_.push_back({request.id,
                         {.reason = reason,
                          .count = entries_.size(),
                          .limit = options_.max_queue_size,
                          .criticality = request.criticality,
                          .shedding_priority = request.shedding_priority,
                          .work_share = queue_.flows_.fraction_of(request.flow),
                          .waited = now_ - request.arrived,
                          .expected_wait = expected_wait,
                          .allowed_wait = std::max(allowed_wait(request), duration::zero()),
                          .execution_time = queue_.execution_time(request)}});
  }

  const request_queue& queue_;
  entry_heap& entries_;
  const options& options_;
  time_point now_;
  std::vector<rejected_request>& rejected_;
  // The requests that may be shed, in a heap with the lowest priority on top.
  std::priority_queue<entry*, std::vector<entry*>, higher_priority> candidates_;
};

duration request_queue::entry::at_own_cost(duration estimate) const {
  return kind->has_costs ? scaled(estimate, rpc::work_of(cost) / kind->mean_cost) : estimate;
}

request_queue::estimates& request_queue::estimates_for(const queued_request& request) {
  // Keep separate estimates for each method and each range of timeouts. Use the timeout of the outermost call
  // in the call chain, because a nested call's own timeout is whatever time remains, which varies too much.
  const auto millis = static_cast<std::uint64_t>(timeout_of(request) / 1ms + request.chain_age / 1ms);
  return estimates_[std::uint64_t{request.method} << 32 | (std::bit_width(1 + millis) - 1u) / 2];
}

duration request_queue::max_wait(const queued_request& request) {
  if (request.max_queue_delay == duration::zero()) return time_for_waiting(request);
  return std::min(time_for_waiting(request), request.max_queue_delay);
}

duration request_queue::execution_time(const entry& request) const {
  if (!options_.deadline_check) return duration::zero();
  // Cap the estimate at a fraction of the timeout, so that a wrong estimate cannot cause the rejection of a
  // request that has hardly waited.
  return std::min(request.at_own_cost(request.kind->execution_time), scaled(timeout_of(request), 1 - margin));
}

duration request_queue::longest_useful_wait(const entry& request) const {
  return std::min(timeout_of(request) - execution_time(request), max_wait(request));
}

time_point request_queue::late_at(const queued_request& request) {
  return request.arrived + scaled(max_wait(request), 1 - margin);
}

void request_queue::update_estimates(estimates& kind, time_point now) const {
  const auto mean_cost = kind.has_costs ? kind.costs.mean(now) : duration::zero();
  kind.mean_cost = mean_cost > duration::zero() ? to_seconds(mean_cost) : 1;
  // If requests have costs, those explain most of the variation that the percentile would allow for.
  kind.execution_time = kind.has_costs ? kind.execution_times.mean(now) : kind.execution_times.p90(now);
  kind.work_after_start = kind.resumed_work.mean(now) / options_.workers;
  kind.work = std::max(kind.worker_times.mean(now) / options_.workers, kind.work_after_start);
  if (options_.max_concurrency > 0 && kind.counts_toward_limit)
    kind.work = std::max(kind.work, kind.execution_times.mean(now) / options_.max_concurrency);
}

bool request_queue::may_overtake(const entry& request) const {
  return request.kind->work > duration::zero() && !flows_.is_exceeded_by(request.flow);
}

bool request_queue::should_yield(const entry& request) const {
  if (state_ == state::shedding) return flows_.is_exceeded_by(request.flow);
  if (may_overtake(request) || !request.joined_standing_queue) return false;
  if (fair_for_ > max_wait(request) && heap_.size() >= min_surge_size) return true;
  // A request that FIFO order would start within 80% of its timeout must still start in time.
  return overtaking_work_ - request.overtaking_before + largest_overtaker_ <
         scaled(max_wait(request), margin);
}

void request_queue::set_order(entry& request) const {
  request.tier = 0;
  request.priority = request.shedding_priority;
  request.order_time = request.is_ordered_by_chain ? request.arrived - request.chain_age : request.arrived;
  if (state_ != state::normal) request.order_time = request.order_deadline;
  if (state_ == state::shedding && options_.fair_queuing)
    request.priority = static_cast<float>(flows_.fair_priority(request.flow, request.shedding_priority));
  if (state_ == state::shedding && options_.priority_shedding) {
    const auto rank =
        request.is_reentrant ? rpc::criticality_count : static_cast<std::size_t>(request.criticality);
    request.tier = static_cast<std::uint8_t>(2 * rank);
    // Sort requests that should be shed last (high `priority`) as if their deadline were earlier. Compared
    // with an average request, a deadline moves by at most the fraction `margin` of the timeout, so requests
    // with that much time to spare still meet their deadlines.
    const double priority = arrived_in_overload(request) ? request.priority : 1;
    const double advance = request.kind->late_since ? 2 * margin * priority : 0;
    request.order_time -= scaled(timeout_of(request), advance) + scaled(request.chain_age, advance);
  }
  const bool is_fair = state_ == state::shedding ? options_.fair_queuing : is_fair_;
  if (is_fair && !should_yield(request)) ++request.tier;
}

void request_queue::push(const queued_request& request, time_point now) {
  if (heap_.empty()) {
    is_fair_ = false;
    last_deadline_ = {};
    if (state_ != state::normal && request.arrived > congested_until_) enter(state::normal);
  }
  entry added{request, &estimates_for(request), next_sequence_++, overtaking_work_};
  if (request.is_sheddable) last_deadline_ = request.deadline;
  added.order_deadline = std::max(last_deadline_, request.arrived);
  added.joined_standing_queue =
      is_fair_ || (!heap_.empty() && request.arrived - heap_.front().arrived >= standing_delay);
  added.kind->counts_toward_limit = request.depth != concurrency_limit::exempt;
  flows_.record_arrival(request.flow, std::max(added.work(), min_work), request.shedding_priority, now);
  earliest_late_ = std::min(earliest_late_, late_at(request));
  max_depth_ = std::max(max_depth_, request.depth);
  set_order(added);
  heap_.push(added);
}

bool request_queue::needs_check(time_point now) {
  if (heap_.empty()) return false;
  if (state_ != state::normal) return now >= next_check_;
  if (now <= congested_until_ || heap_.size() > capacity() || has_late_request(now)) return true;
  const bool is_standing = is_fair_ || now - heap_.front().arrived >= standing_delay;
  return is_standing && options_.fair_queuing && flows_.size() > 1 && now >= next_check_;
}

void request_queue::shed(time_point now, std::vector<rejected_request>& rejected) {
  if (needs_check(now)) check(now, rejected);
}

const request_queue::entry* request_queue::find_first(std::uint8_t min_depth) {
  if (heap_.empty() || min_depth > max_depth_) return nullptr;
  if (heap_.front().depth >= min_depth) return &heap_.front();
  const entry* first = nullptr;
  max_depth_ = 0;
  for (const auto& other : heap_) {
    max_depth_ = std::max(max_depth_, other.depth);
    if (other.depth >= min_depth && (first == nullptr || runs_before{}(other, *first))) first = &other;
  }
  return first;
}

std::optional<request_queue::start> request_queue::pop(time_point now,
                                                       std::vector<rejected_request>& rejected,
                                                       std::uint8_t min_depth) {
  shed(now, rejected);
  if (now < next_start_) return std::nullopt;
  const auto* const next = find_first(min_depth);
  if (next == nullptr) return std::nullopt;
  flows_.record_start(next->flow, std::max(next->work(), min_work));
  const bool has_expired = now >= next->deadline;
  if (!has_expired && state_ != state::normal && options_.deadline_check) {
    const auto spacing = next->at_own_cost(next->kind->work_after_start);
    next_start_ = std::max(next_start_, now - pacing_burst * spacing) + spacing;
  }
  const auto started =
      has_expired ? start{next->id} : start{next->id, next->kind, now, is_fair_ && may_overtake(*next)};
  if (next == &heap_.front())
    heap_.pop();
  else
    heap_.erase_if([taken = next->sequence](const entry& request) { return request.sequence == taken; });
  return started;
}

void request_queue::record_work(const start& started, time_point now) {
  if (started.kind == nullptr) return;
  auto& kind = *started.kind;
  kind.worker_times.add(now - started.time, now);
  // Set the first estimate now, because fair queuing needs it before `check` runs.
  if (kind.work == duration::zero()) update_estimates(kind, now);
  if (started.has_overtaken) overtaking_work_ += std::max((now - started.time) / options_.workers, kind.work);
}

bool request_queue::has_late_request(time_point now) {
  if (now <= earliest_late_) return false;
  earliest_late_ = never;
  for (const auto& request : heap_) earliest_late_ = std::min(earliest_late_, late_at(request));
  return now > earliest_late_;
}

void request_queue::mark_late(estimates& kind, time_point now) {
  if (!kind.late_since) kind.late_since = next_sequence_;
  congested_until_ = now + state_hold_time;
}

void request_queue::update_congestion(time_point now) {
  duration backlog{0};
  for (const auto& request : heap_) backlog += request.work();
  for (const auto& request : heap_) {
    if (now > late_at(request)) mark_late(*request.kind, now);
    // The queue stays congested while this request would be late if it had to wait for the whole backlog.
    // Such a request can be on time only because the queue reorders or sheds other requests.
    if (backlog > scaled(longest_useful_wait(request), 1 - margin)) congested_until_ = now + state_hold_time;
  }
  if (heap_.size() > capacity() || now < next_start_) congested_until_ = now + state_hold_time;
}

void request_queue::update_fairness(time_point now) {
  if (now >= next_flow_update_) {
    for (const auto& request : heap_) flows_.record_waiting(request.flow, std::max(request.work(), min_work));
    flows_.update();
    next_flow_update_ = now + check_interval_per_entry * static_cast<duration::rep>(flows_.size());
  }
  if (!is_fair_) fair_since_ = now;
  fair_for_ = now - fair_since_;
  is_fair_ = false;
  largest_overtaker_ = duration::zero();
  if (!options_.fair_queuing || flows_.size() < 2) return;
  for (const auto& request : heap_) {
    is_fair_ |= now - request.arrived >= standing_delay;
    if (request.work() > largest_overtaker_ && may_overtake(request)) largest_overtaker_ = request.work();
  }
}

void request_queue::enter(state next) {
  state_ = next;
  if (next == state::normal)
    for (auto& [key, kind] : estimates_) kind.late_since.reset();
  for (auto& request : heap_) set_order(request);
  heap_.sort();
}

void request_queue::check(time_point now, std::vector<rejected_request>& rejected) {
  for (auto& [key, kind] : estimates_) update_estimates(kind, now);
  if (state_ != state::normal || now <= congested_until_ || heap_.size() > capacity() ||
      has_late_request(now))
    update_congestion(now);
  update_fairness(now);
  next_check_ = now + check_interval_per_entry * std::ssize(heap_);
  if (now > congested_until_) return enter(state::normal);
  enter(now > shedding_until_ ? state::congested : state::shedding);

  checker stages(*this, now, rejected);
  if (heap_.size() > capacity() || stages.predicts_miss()) {
    shedding_until_ = now + state_hold_time;
    if (state_ != state::shedding) enter(state::shedding);
  }
  if (state_ != state::shedding) return;
  stages.shed();
  stages.enforce_size_limit();
  heap_.erase_if([](const entry& request) { return request.is_rejected; });
}

void request_queue::record_execution(const queued_request& request, time_point started, time_point suspended,
                                     time_point now) {
  auto& kind = estimates_for(request);
  kind.execution_times.add(now - started, now);
  kind.has_costs |= request.cost != rpc::no_cost;
  if (kind.has_costs) kind.costs.add(from_seconds(rpc::work_of(request.cost)), now);
  // The time that handlers run after resuming from an await is known only as a total over all requests.
  // Charge all of it to the next request that completes after a suspension, which is correct on average.
  const auto resumed = now > suspended ? std::exchange(resumed_work_, duration::zero()) : duration::zero();
  kind.resumed_work.add(std::min(resumed, now - suspended), now);
  // A handler that is suspended for most of its timeout can miss its deadline even though its wait in the
  // queue was too short to count as late (see `late_at`). Treat such a miss as a sign of congestion too, if
  // the request waited for more than `margin` (20%) of its timeout.
  const bool waited_long = started - request.arrived > scaled(timeout_of(request), margin);
  if (now > request.deadline && waited_long) mark_late(kind, now);
}

void request_queue::remove_if(const std::function<bool(std::uint32_t)>& should_remove) {
  heap_.erase_if([&](const entry& request) { return should_remove(request.id); });
}

}  // namespace troupe::admission
