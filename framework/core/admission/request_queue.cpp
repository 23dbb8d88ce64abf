#include "admission/request_queue.hpp"

#include <algorithm>
#include <bit>
#include <utility>

namespace troupe::admission {

namespace {

/// A strict queue rejects a request only after this many others have started. If single requests take longer
/// than the allowed wait, the queue would otherwise run empty.
constexpr std::uint64_t min_turns = 3;
/// The highest shedding priority moves a request forward by this many times its allowed wait.
constexpr float max_advance = 6;
/// The least time between two reviews, for each request and flow. It limits them to a few percent of a core.
constexpr duration review_interval_per_entry = 2us;
constexpr int last_tier = -1;
constexpr std::size_t max_spare_entries = 256;

/// Returns the timeout of the top-level call, so that all its nested calls are treated alike. The result is
/// at most twice the time that is left, because a nested call may have a short timeout of its own.
duration timeout_of(const queued_request& request) {
  const duration left = std::clamp<duration>(request.deadline - request.arrived, 1us, 24h);
  return left + std::clamp(request.chain_age, duration::zero(), left);
}

/// Like `timeout_of`, but also long for a retry or a nested call that has little time left.
duration chain_timeout_of(const queued_request& request, duration timeout) {
  return std::max(timeout, timeout / 2 + request.chain_age);
}

time_point late_at(const queued_request& request) {
  if (request.deadline == never) return never;
  const time_point time_is_up = time_is_up_at(request.arrived, request.deadline);
  return request.max_queue_delay > 0s ? std::min(time_is_up, request.arrived + request.max_queue_delay)
                                      : time_is_up;
}

int tier_of(const queued_request& request) {
  return request.is_reentrant ? int{rpc::criticality_count} : static_cast<int>(request.criticality);
}

void add_to_average(duration& average, duration sample) { average += (sample - average) / 20; }

}  // namespace

void request_queue::for_each(const auto& visit) {
  for (lane* source : busy_lanes_)
    for (entry& request : source->waiting) visit(request, *source);
}

void request_queue::erase_if(const auto& should_erase) {
  for (lane* source : busy_lanes_)
    size_ -= source->waiting.remove_if([&](const entry& request) { return should_erase(request, *source); });
  std::erase_if(busy_lanes_, [](const lane* source) { return source->waiting.empty(); });
}

void request_queue::remove_if(const std::function<bool(std::uint32_t)>& should_remove) {
  erase_if([&](const entry& request, const lane&) { return should_remove(request.id); });
}

void request_queue::pop_front(lane& source) {
  spare_entries_.splice(spare_entries_.begin(), source.waiting, source.waiting.begin());
  if (spare_entries_.size() > max_spare_entries) spare_entries_.pop_back();
  if (source.waiting.empty()) std::erase(busy_lanes_, &source);
  --size_;
}

void request_queue::set_order(entry& request, const overload_state& state) const {
  const bool is_fair = is_fair_ || !state.is_patient();
  request.tier = is_fair ? tier_of(request) : static_cast<int>(rpc::criticality::normal);
  request.excess = is_fair ? flows_.excess_of(request.flow) : 0s;
  request.order_time = request.arrived - (request.is_ordered_by_chain ? request.chain_age : 0s);
  if (state.is_strict_for(request.timeout))
    request.order_time -= std::chrono::duration_cast<duration>(request.allowed_wait() *
                                                               (max_advance * request.shedding_priority));
}

void request_queue::push(const queued_request& request, time_point now, request_features features) {
  if (empty()) {
    state_.update(0, false, now);
    if (state_.is_patient() && now > overloaded_until_ && flows_.size() > 0) flows_ = {};
    is_fair_ = false;
    fifo_deficit_ = 0s;
    next_review_ = never;
  }
  const duration timeout = timeout_of(request);
  // Timeouts are similar if those of the top-level calls are within the same power of four.
  const auto chain_timeout = static_cast<std::uint64_t>(chain_timeout_of(request, timeout).count());
  const auto range = static_cast<std::uint64_t>(std::bit_width(chain_timeout)) / 2;
  const auto key = std::uint64_t{request.method} << 16 | range << 8 | request.depth;
  lane& origin = lanes_.try_emplace(key, request.depth, clock_offset_).first->second;
  // A handler that counts toward the limit may be waiting for a reentrant request.
  lane& target = has_bottlenecks() && !request.is_reentrant ? choose_lane(origin, features, now) : origin;
  if (target.waiting.empty()) {
    target.state.update(0, false, now);
    busy_lanes_.push_back(&target);
  }
  if (spare_entries_.empty()) spare_entries_.emplace_back();
  target.waiting.splice(target.waiting.end(), spare_entries_, spare_entries_.begin());
  entry& added = target.waiting.back() = {request, timeout, late_at(request), arrivals_++, starts_};
  const overload_state& state = state_of(target, now);
  set_order(added, state);
  if (is_fair_ && state.is_patient()) added.tier = last_tier;  // until the next review
  const bool is_urgent = ++size_ > capacity() || !state.is_patient();
  const time_point due =
      is_urgent ? now : added.arrived + std::min(fair_share::quantum, added.allowed_wait());
  next_review_ = std::max(std::min(next_review_, due), earliest_review_);
}

bool request_queue::is_late(const entry& request, lane& source, time_point now) {
  const bool is_overloaded =
      has_adaptive_limit(source, now) || state_of(source, now).applies_to(request.timeout);
  return now >= request.late_at ||
         (is_overloaded && request.has_waited(now) && now + source.mean_latency * 3 / 2 > request.deadline);
}

bool request_queue::is_surplus(const entry& request, lane& source, time_point now) {
  if (!state_of(source, now).is_strict_for(request.timeout)) return false;
  if (request.has_waited(now)) return starts_ - request.starts_before >= min_turns;
  // A retry or a nested call may have lost its time before it arrived.
  return request.chain_age > request.timeout / 2 && now + source.mean_latency > request.deadline;
}

request_queue::rejected_request request_queue::reject(const entry& request, lane& source, bool is_full,
                                                      time_point now) {
  state_of(source, now).on_rejection(now);
  overloaded_until_ = now + overload_hold_time;
  const duration waited = now - request.arrived;
  const bool is_delayed = request.max_queue_delay > 0s && waited >= request.max_queue_delay;
  return {request.id,
          {.reason = is_full      ? reject_reason::queue_size_limit
                     : is_delayed ? reject_reason::queue_delay_limit
                                  : reject_reason::queue_timeout,
           .count = size_,
           .limit = options_.max_queue_size,
           .criticality = request.criticality,
           .waited = waited,
           .is_for_one_lock = source.spot != nullptr}};
}

void request_queue::reject_excess(time_point now, std::vector<rejected_request>& rejected) {
  const auto rank_of = [this](const entry& request) {
    return std::tuple(-tier_of(request), flows_.excess_of(request.flow), -request.shedding_priority,
                      request.sequence);
  };
  std::vector<decltype(rank_of(entry()))> ranks;
  for_each([&](const entry& request, const lane&) { ranks.push_back(rank_of(request)); });
  const auto first_excess = ranks.begin() + static_cast<std::ptrdiff_t>(capacity());
  std::ranges::nth_element(ranks, first_excess);
  erase_if([&](const entry& request, lane& source) {
    if (rank_of(request) < *first_excess) return false;
    rejected.push_back(reject(request, source, true, now));
    return true;
  });
}

void request_queue::update_states(time_point now) {
  std::size_t shared_size = 0;
  bool has_any_waited = false;
  for (lane* source : busy_lanes_) {
    bool has_waited = false;
    for (const entry& request : source->waiting) {
      if (is_late(request, *source, now)) state_of(*source, now).on_miss(request.timeout, now);
      has_waited |= request.has_waited(now);
    }
    if (&state_of(*source, now) != &state_) {
      source->state.update(source->waiting.size(), has_waited, now);
    } else {
      shared_size += source->waiting.size();
      has_any_waited |= has_waited;
    }
  }
  state_.update(shared_size, has_any_waited, now);
}

void request_queue::shed(time_point now, std::vector<rejected_request>& rejected) {
  if (!needs_review(now)) return;
  duration shortest_timeout = duration::max();
  for_each([&](const entry& request, lane&) {
    flows_.mark_waiting(request.flow);
    shortest_timeout = std::min(shortest_timeout, chain_timeout_of(request, request.timeout));
  });
  flows_.settle();
  update_states(now);
  erase_if([&](const entry& request, lane& source) {
    if (!is_late(request, source, now) && !is_surplus(request, source, now)) return false;
    rejected.push_back(reject(request, source, false, now));
    return true;
  });
  if (size_ > capacity()) reject_excess(now, rejected);

  is_fair_ = fifo_deficit_ <= 0s;
  duration interval = fair_share::quantum;
  for_each([&](entry& request, lane& source) {
    const overload_state& state = state_of(source, now);
    set_order(request, state);
    // A request with a much longer timeout may run for longer than those that it would overtake can wait.
    if (is_fair_ && state.is_patient() && request.timeout / 2 > shortest_timeout) request.tier = last_tier;
    interval = std::min(interval, state.is_patient() ? request.allowed_wait() : 0s);
  });
  for (lane* source : busy_lanes_)
    if (!std::is_sorted(source->waiting.begin(), source->waiting.end())) source->waiting.sort();
  earliest_review_ = now + review_interval_per_entry * static_cast<duration::rep>(size_ + flows_.size());
  next_review_ = std::max(earliest_review_, now + interval);
}

std::optional<request_queue::start> request_queue::pop(time_point now,
                                                       std::vector<rejected_request>& rejected) {
  shed(now, rejected);
  if (now < next_start_) return std::nullopt;
  for (const auto min_depth = limit_.min_depth();;) {
    lane* best = nullptr;
    for (lane* source : busy_lanes_)
      if (source->depth >= min_depth &&
          (best == nullptr || source->waiting.front() < best->waiting.front()) && may_start(*source, now))
        best = source;
    if (best == nullptr) return std::nullopt;
    const entry& next = best->waiting.front();
    if (now >= next.late_at) {  // since the last review
      state_of(*best, now).on_miss(next.timeout, now);
      rejected.push_back(reject(next, *best, false, now));
      pop_front(*best);
      continue;
    }
    const start started{.id = next.id,
                        .flow = next.flow,
                        .was_fair = is_fair_,
                        .source = best,
                        .time = now,
                        .time_is_up = time_is_up_at(next.arrived, next.deadline),
                        .waited = now - next.arrived,
                        .timeout = next.timeout,
                        .charged = best->mean_work};
    if (const auto gap = best->mean_resumed_work; gap > 0s && state_of(*best, now).applies_to(next.timeout))
      next_start_ = std::max(next_start_, now - next.allowed_wait()) + gap / options_.workers;
    pop_front(*best);
    ++starts_;
    limit_.on_start(best->depth);
    best->limit.on_start(now);
    if (best->spot != nullptr) best->spot->limit.enter();
    charge(started, started.charged);
    return started;
  }
}

void request_queue::charge(const start& started, duration work) {
  flows_.charge(started.flow, work);
  if (state_.is_patient() && !empty()) fifo_deficit_ += started.was_fair ? work : -work;
}

bool request_queue::finish(const start& started, ending end, duration work, time_point now,
                           const visit_list& visits) {
  lane& source = *started.source;
  const duration latency = now - started.time;
  // Resumed work is known only as a total. Charging it to the next handler that has awaited something is
  // correct on average.
  const duration resumed = latency > work ? std::min(std::exchange(resumed_work_, 0s), latency) : 0s;
  if (latency > 0s) add_to_average(source.mean_resumed_work, resumed);
  work = std::max(work, resumed);
  const bool is_exempt = source.depth == concurrency_limit::exempt;
  // Under a concurrency limit, a handler holds the resource even while it awaits something.
  if (!is_exempt && (options_.max_concurrency > 0 || is_limited(source, now))) work = latency;
  charge(started, work - started.charged);

  // A timeout is the queue's fault if the wait took over half of the time that such a request can spare.
  const bool has_timed_out = now >= started.time_is_up;
  if (has_timed_out &&
      started.waited > std::max((started.timeout - source.mean_latency) / 2, strict_wait(started.timeout)))
    state_of(source, now).on_miss(started.timeout, now);

  // A request that has timed out shows only that it needed at least this long.
  if (has_timed_out ? latency > source.mean_latency : end == ending::completed) {
    add_to_average(source.mean_work, work);
    add_to_average(source.mean_latency, latency);
  }
  // The limit ignores the timeouts that a long wait may explain.
  if (!is_exempt && options_.has_adaptive_limit &&
      (has_timed_out ? started.waited <= strict_wait(started.timeout) : end == ending::completed))
    source.limit.record(latency, started.timeout, has_timed_out, now);
  source.limit.on_finish(started.time);
  limit_.on_finish(source.depth);
  const bool do_timeouts_persist = has_timed_out && source.limit.do_timeouts_persist();
  if (source.spot != nullptr || !visits.empty())
    leave_spots(started, visits, latency);  // may destroy `source`
  return do_timeouts_persist;
}

}  // namespace troupe::admission
