#include "server.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace troupe::simulator {

namespace {

admission::options admission_options_for(const server_model& model, server_index index) {
  auto options = model.admission;
  options.workers = model.workers_of(index);
  return options;
}

// The simulator does not model random fault injection, so the admission controller needs no real seed.
constexpr std::uint64_t unused_seed = 0;

void swap_remove(std::vector<std::uint32_t>& slots, std::uint32_t slot) {
  *std::find(slots.begin(), slots.end(), slot) = slots.back();
  slots.pop_back();
}

}  // namespace

server::server(const server_model& model, server_index index, std::uint32_t routers, request_table& requests,
               balance_event_queue& events)
    : model_(&model),
      index_(index),
      requests_(&requests),
      events_(&events),
      workers_(model.workers_of(index)),
      controller_(unused_seed),
      service_(admission_options_for(model, index)),
      in_flight_by_router_(routers),
      queue_(admission_options_for(model, index)) {
  reset_admission();
}

void server::reset_admission() {
  controller_ = admission::admission_controller(unused_seed);
  service_ = admission::service_admission(admission_options_for(*model_, index_));
  service_.phase = admission::service_phase::serving;
  queue_ = admission::request_queue(admission_options_for(*model_, index_));
}

admission::admission_decision server::admit(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  const request& call = requests_->request_of(entry);
  const auto decision = controller_.admit(service_, {.criticality = call.criticality,
                                                     .is_long_poll = call.is_long_poll,
                                                     .method = number_of(call.method),
                                                     .redirect_threshold = entry.redirect_threshold,
                                                     .arrived = now});
  if (decision.action != admission::admission_decision::kind::admit) return decision;
  entry.arrived = now;
  entry.is_in_flight = true;
  entry.ticket = decision.ticket;
  in_flight_by_router_[entry.router] += entry.ticket.work > 0;
  if (model_->discipline == discipline::fifo) {
    queue_.push(as_queued(slot), now);
    dispatch(now);
  } else {
    start_sharing(slot, now);
  }
  return decision;
}

admission::queued_request server::as_queued(std::uint32_t slot) const {
  const attempt& entry = requests_->attempt(slot);
  const request& call = requests_->request_of(entry);
  const auto flow =
      call.is_plain_fifo ? 0 : mix(mix(call.method) ^ (call.router / model_->routers_per_caller));
  return {.id = slot,
          .method = call.method,
          .criticality = call.is_plain_fifo ? rpc::criticality::normal : call.criticality,
          .flow = static_cast<admission::flow_id>(flow),
          .shedding_priority = static_cast<float>(call.shedding_priority),
          .arrived = entry.arrived,
          .chain_age = entry.sent_at - call.arrived,
          .deadline = drops_expired(entry) ? entry.deadline : never,
          .max_queue_delay = model_->admission.max_queue_delay};
}

void server::dispatch(time_point now) {
  while (!frozen_ && busy_workers_ < workers_ && !due_items_.empty()) {
    const auto stream_index = due_items_.front();
    due_items_.pop_front();
    produce_item(stream_index, now);
  }
  while (!frozen_ && busy_workers_ < workers_ && !queue_.empty()) {
    if (queue_.needs_review(now))
      queue_.remove_if([&](std::uint32_t slot) {
        const attempt& entry = requests_->attempt(slot);
        if (entry.client != attempt::client_state::cancelled || !should_drop(entry, now)) return false;
        return drop(slot), true;
      });
    const auto next = queue_.pop(now, rejected_);
    for (const auto& rejected : rejected_) {
      release(rejected.id, admission::request_outcome::rejected);
      events_->push(now, {balance_event::kind::attempt_rejected, rejected.id,
                          static_cast<std::uint32_t>(rejected.rejection.reason)});
    }
    rejected_.clear();
    if (!next) return;
    if (should_drop(requests_->attempt(next->id), now)) {
      queue_.finish(*next, admission::request_queue::ending::abandoned, 0s, now);
      drop(next->id);
    } else {
      requests_->attempt(next->id).start = *next;
      start(next->id, now);
    }
  }
}

bool server::drops_expired(const attempt& entry) const {
  return model_->expired == server_model::expired_handling::dropped &&
         !requests_->request_of(entry).is_plain_fifo;
}

bool server::should_drop(const attempt& entry, time_point now) const {
  return drops_expired(entry) && (entry.deadline <= now || entry.client == attempt::client_state::cancelled);
}

void server::drop(std::uint32_t slot) {
  release(slot, admission::request_outcome::expired);
  requests_->close_attempt(slot);
}

double server::take_work(const request& call) {
  if (cold_.remaining_calls == 0) return call.work;
  const double coldness = std::pow(1. * cold_.remaining_calls-- / cold_.calls, 4);
  return call.work * std::lerp(1., 1 / cold_.speed, coldness);
}

void server::start(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  request& call = requests_->request_of(entry);
  ++call.executions;
  entry.started = now;
  ++busy_workers_;
  running_.push_back(slot);
  auto service_time = from_seconds(take_work(call) / speed_);
  if (injected_latency_ > duration{0}) service_time = std::exchange(injected_latency_, duration{0});
  events_->push(now + service_time, {balance_event::kind::attempt_done, slot, entry.generation});
}

bool server::finish(std::uint32_t slot, time_point now) {
  if (frozen_) return finished_while_frozen_.push_back(slot), false;
  if (requests_->attempt(slot).is_suspended) {
    swap_remove(suspended_, slot);
    complete(slot, now);
    dispatch(now);
    return true;
  }
  const bool done = finish_work(slot, now);
  --busy_workers_;
  swap_remove(running_, slot);
  dispatch(now);
  return done;
}

bool server::finish_work(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  const auto await_time = requests_->request_of(entry).await_time;
  entry.spent = {
      .queued = entry.started - entry.arrived, .executing = now - entry.started, .suspended = await_time};
  if (await_time <= duration{0}) return complete(slot, now), true;
  entry.is_suspended = true;
  suspended_.push_back(slot);
  events_->push(now + await_time, {balance_event::kind::attempt_done, slot, entry.generation});
  return false;
}

void server::complete(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  const auto& items = requests_->request_of(entry).items;
  if (items.count > 0) open_stream(items, now);
  service_.record_times(entry.ticket, entry.spent, false, now);
  if (model_->discipline == discipline::fifo)
    queue_.finish(entry.start, admission::request_queue::ending::completed, entry.spent.executing, now);
  entry.report = report(entry.router, now, entry.ticket.method);
  entry.report.spent = entry.spent;
  entry.has_report = true;
  release(slot, admission::request_outcome::succeeded);
}

// --- Streams. Producing an item occupies a worker, like a handler that resumes. ---

void server::open_stream(const item_model& items, time_point now) {
  streams_.push_back({items});
  ++open_streams_;
  events_->push(now + items.interval,
                {balance_event::kind::item_due, index_, static_cast<std::uint32_t>(streams_.size() - 1)});
}

void server::on_item_due(std::uint32_t stream_index, time_point now) {
  if (streams_[stream_index].remaining.count == 0) return;  // the stream was lost in a crash
  due_items_.push_back(stream_index);
  dispatch(now);
}

void server::produce_item(std::uint32_t stream_index, time_point now) {
  ++busy_workers_;
  streams_[stream_index].item_started_at = now;
  events_->push(now + from_seconds(to_seconds(streams_[stream_index].remaining.work) / speed_),
                {balance_event::kind::item_produced, index_, stream_index});
}

void server::on_item_produced(std::uint32_t stream_index, time_point now) {
  stream& state = streams_[stream_index];
  if (state.remaining.count == 0) return;
  if (frozen_) return events_->push(now + 10ms, {balance_event::kind::item_produced, index_, stream_index});
  --busy_workers_;
  if (--state.remaining.count == 0)
    --open_streams_;
  else
    events_->push(std::max(now, state.item_started_at + state.remaining.interval),
                  {balance_event::kind::item_due, index_, stream_index});
  dispatch(now);
}

void server::release(std::uint32_t slot, admission::request_outcome outcome) {
  attempt& entry = requests_->attempt(slot);
  entry.is_in_flight = false;
  controller_.release(service_, entry.ticket, outcome);
  in_flight_by_router_[entry.router] -= entry.ticket.work > 0;
}

void server::start_sharing(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  if (should_drop(entry, now)) return drop(slot);
  advance(now);
  entry.started = now;
  request& call = requests_->request_of(entry);
  ++call.executions;
  double work = take_work(call);
  if (injected_latency_ > duration{0})
    work = to_seconds(std::exchange(injected_latency_, duration{0})) * speed_;
  ++active_shares_;
  shares_.push_back({attained_service_ + work, slot});
  std::push_heap(shares_.begin(), shares_.end());
  schedule_completion(now);
}

double server::service_rate() const {
  if (frozen_ || active_shares_ == 0) return 0;
  return speed_ * std::min(1., workers() / active_shares_);
}

void server::advance(time_point now) {
  if (active_shares_ > 0) attained_service_ += service_rate() * to_seconds(now - advanced_at_);
  advanced_at_ = now;
}

// Schedules a `sharing_due` event for the time at which the next of the requests that share this server's
// processors will finish. An already scheduled event is replaced only if it would fire too late; one that
// fires too early just causes another check.
void server::schedule_completion(time_point now) {
  while (!shares_.empty() &&
         requests_->attempt(shares_.front().attempt).client == attempt::client_state::cancelled &&
         !requests_->attempt(shares_.front().attempt).is_in_flight) {
    const auto cancelled_slot = shares_.front().attempt;
    std::pop_heap(shares_.begin(), shares_.end());
    shares_.pop_back();
    requests_->close_attempt(cancelled_slot);
  }
  const double speed = service_rate();
  if (speed <= 0 || shares_.empty()) return;
  const double remaining_work = std::max(0., shares_.front().done_at - attained_service_);
  const auto completion_time = now + from_seconds(remaining_work / speed) + duration{1};
  if (next_completion_ <= completion_time && next_completion_ >= now) return;
  next_completion_ = completion_time;
  events_->push(completion_time, {balance_event::kind::sharing_due, index_, ++generation_});
}

void server::collect_finished(std::uint32_t generation, time_point now, std::vector<std::uint32_t>& done) {
  if (generation != generation_) return;
  next_completion_ = never;
  advance(now);
  // Event times are rounded to nanoseconds, so treat a request that is this close to completion as done.
  constexpr double rounding = 2e-9;
  while (!shares_.empty() && active_shares_ > 0 && shares_.front().done_at <= attained_service_ + rounding) {
    const auto slot = shares_.front().attempt;
    std::pop_heap(shares_.begin(), shares_.end());
    shares_.pop_back();
    if (!requests_->attempt(slot).is_in_flight) {
      requests_->close_attempt(slot);
      continue;
    }
    if (finish_work(slot, now)) done.push_back(slot);
    --active_shares_;
  }
  schedule_completion(now);
}

void server::cancel(std::uint32_t slot, time_point now) {
  attempt& entry = requests_->attempt(slot);
  if (!drops_expired(entry) || !entry.is_in_flight || entry.is_suspended) return;
  if (model_->discipline == discipline::fifo) return;  // `dispatch` drops the attempt when it is dequeued
  advance(now);
  release(slot, admission::request_outcome::expired);
  --active_shares_;
  schedule_completion(now);
}

void server::crash(std::vector<std::uint32_t>& lost) {
  const auto abandon = [&](std::uint32_t slot) {
    if (requests_->attempt(slot).is_in_flight) {
      release(slot, admission::request_outcome::expired);
      lost.push_back(slot);
    } else {
      requests_->close_attempt(slot);
    }
  };
  queue_.remove_if([&](std::uint32_t slot) { return abandon(slot), true; });
  for (const auto slot : running_) abandon(slot);
  for (const auto slot : suspended_) abandon(slot);
  for (const auto& share : shares_) abandon(share.attempt);
  running_.clear();
  suspended_.clear();
  finished_while_frozen_.clear();
  shares_.clear();
  for (auto& state : streams_) state.remaining.count = 0;
  due_items_.clear();
  busy_workers_ = active_shares_ = open_streams_ = 0;
  next_completion_ = never;
  ++generation_;
  reset_admission();
}

void server::set_speed(double speed, double capacity, time_point now) {
  advance(now);
  speed_ = speed;
  capacity_ = capacity;
  schedule_completion(now);
}

void server::set_frozen(bool frozen, time_point now, std::vector<std::uint32_t>& done) {
  advance(now);
  frozen_ = frozen;
  if (frozen) return;
  schedule_completion(now);
  for (const auto slot : std::exchange(finished_while_frozen_, {}))
    if (finish(slot, now)) done.push_back(slot);
  dispatch(now);
}

rpc::load_report server::report(std::uint32_t router, time_point now, std::uint16_t method) const {
  return controller_.report(service_, in_flight_by_router_[router], now, method);
}

void server::take_snapshot(time_point now) {
  while (snapshots_.size() > 1 && snapshots_[1].taken_at <= now - report_delay_) snapshots_.pop_front();
  snapshots_.push_back({now, report(0, now), in_flight_by_router_});
}

rpc::load_report server::delayed_report(std::uint32_t router, time_point now) const {
  if (snapshots_.empty()) return report(router, now);
  auto snapshot = snapshots_.begin();
  while (snapshot + 1 != snapshots_.end() && (snapshot + 1)->taken_at <= now - report_delay_) ++snapshot;
  auto load = snapshot->load;
  load.caller_in_flight = snapshot->in_flight_by_router[router];
  load.age = now - snapshot->taken_at;
  return load;
}

}  // namespace troupe::simulator
