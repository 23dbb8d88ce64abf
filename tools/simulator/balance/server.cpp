#include "server.hpp"

#include <algorithm>
#include <utility>

namespace troupe::simulator {

namespace {

admission::options options_of(const server_model& model, server_index self) {
  auto options = model.admission;
  options.workers = model.workers_of(self);
  return options;
}

// Nothing is known of a request's size here, and nothing fails by chance.
constexpr std::size_t unbounded = ~std::size_t{0};
constexpr std::uint64_t no_chance = 0;

void take_out(std::vector<std::uint32_t>& from, std::uint32_t slot) {
  *std::find(from.begin(), from.end(), slot) = from.back();
  from.pop_back();
}

}  // namespace

server::server(const server_model& model, server_index self, std::uint32_t routers, request_table& all,
               balance_event_queue& next)
    : model_(&model),
      self_(self),
      all_(&all),
      next_(&next),
      workers_(model.workers_of(self)),
      controller_(unbounded, no_chance),
      service_(options_of(model, self)),
      by_router_(routers),
      queue_(options_of(model, self)) {
  begin_life();
}

void server::begin_life() {
  controller_ = admission::admission_controller(unbounded, no_chance);
  service_ = admission::service_admission(options_of(*model_, self_));
  service_.life().launched({});
  service_.life().began();
  meter_ = admission::service_time_estimator(workers_);
  queue_ = admission::request_queue(options_of(*model_, self_));
}

admission::admission_decision server::admit(std::uint32_t slot, time_point now) {
  attempt& it = all_->attempt(slot);
  const request& call = all_->request_of(it);
  const auto decision =
      controller_.admit(service_, {.criticality = call.criticality, .bounce_at = it.bounce_at},
                        [&] { return meter_.under_way(); });
  if (decision.action != admission::admission_decision::kind::admit) return decision;
  it.arrived = now;
  it.counted = true;
  ++by_router_[it.router];
  if (model_->discipline == discipline::fifo) {
    queue_.push(as_queued(slot), now);
    start_waiting(now);
  } else {
    share(slot, now);
  }
  return decision;
}

admission::queued_request server::as_queued(std::uint32_t slot) const {
  const attempt& it = all_->attempt(slot);
  const request& call = all_->request_of(it);
  return {.id = slot,
          .method = call.method,
          .criticality = call.criticality,
          .flow = static_cast<admission::flow_id>(mix(mix(call.method) ^ call.router)),
          .level = static_cast<float>(call.level),
          .arrived = it.arrived,
          .deadline = heeds_deadlines() ? it.deadline : never};
}

void server::start_waiting(time_point now) {
  while (!frozen_ && busy_ < workers_ && !due_items_.empty()) {
    const auto which = due_items_.front();
    due_items_.pop_front();
    make_item(which, now);
  }
  while (!frozen_ && busy_ < workers_ && !queue_.empty()) {
    const auto slot = queue_.pop(now, rejected_);
    for (const auto& rejected : rejected_) {
      leave(rejected.id, admission::request_outcome::rejected);
      next_->push(now, {balance_event::kind::attempt_rejected, rejected.id,
                        static_cast<std::uint32_t>(rejected.rejection.reason)});
    }
    rejected_.clear();
    if (!slot) return;
    if (unwanted(all_->attempt(*slot), now)) {
      leave(*slot, admission::request_outcome::expired);
      all_->close_attempt(*slot);
    } else {
      start(*slot, now);
    }
  }
}

bool server::unwanted(const attempt& it, time_point now) const {
  return heeds_deadlines() && (it.deadline <= now || it.still == attempt::wanted::no);
}

void server::start(std::uint32_t slot, time_point now) {
  attempt& it = all_->attempt(slot);
  request& whose = all_->request_of(it);
  ++whose.executions;
  it.started = now;
  meter_.began(now - it.arrived, now);
  ++busy_;
  running_.push_back(slot);
  auto takes = from_seconds(whose.work / speed_);
  if (stumble_ > duration{0}) takes = std::exchange(stumble_, duration{0});
  next_->push(now + takes, {balance_event::kind::attempt_done, slot, it.generation});
}

bool server::finish(std::uint32_t slot, time_point now) {
  if (frozen_) return stuck_.push_back(slot), false;
  if (all_->attempt(slot).awaiting) {
    take_out(awaiting_, slot);
    meter_.resumed(now);
    complete(slot, now, now);
    return true;
  }
  const bool done = worked(slot, now);
  --busy_;
  take_out(running_, slot);
  start_waiting(now);
  return done;
}

bool server::worked(std::uint32_t slot, time_point now) {
  attempt& it = all_->attempt(slot);
  const auto awaits = all_->request_of(it).awaits;
  it.spent = {.waited = it.started - it.arrived, .worked = now - it.started, .awaited = awaits};
  if (awaits <= duration{0}) return complete(slot, it.started, now), true;
  it.awaiting = true;
  meter_.suspended(it.spent.worked, now);
  awaiting_.push_back(slot);
  next_->push(now + awaits, {balance_event::kind::attempt_done, slot, it.generation});
  return false;
}

void server::complete(std::uint32_t slot, time_point turn_began, time_point now) {
  attempt& it = all_->attempt(slot);
  const auto& items = all_->request_of(it).items;
  if (items.count > 0) {
    meter_.opened(now);
    meter_.suspended(now - turn_began, now);
    open_stream(items, now);
  } else {
    meter_.ended(now - turn_began, now);
  }
  queue_.record_execution(as_queued(slot), it.started, now, now);
  it.report = report(it.router, now);
  it.report.spent = it.spent;
  it.reports = true;
  leave(slot, admission::request_outcome::succeeded);
}

// --- Streams: each item takes a worker, as a handler does that goes on ------------------------------------

void server::open_stream(const item_model& items, time_point now) {
  streams_.push_back({items});
  ++open_streams_;
  next_->push(now + items.every,
              {balance_event::kind::item_due, self_, static_cast<std::uint32_t>(streams_.size() - 1)});
}

void server::item_due(std::uint32_t which, time_point now) {
  if (streams_[which].left.count == 0) return;  // lost with an earlier life
  due_items_.push_back(which);
  start_waiting(now);
}

void server::make_item(std::uint32_t which, time_point now) {
  ++busy_;
  meter_.resumed(now);
  streams_[which].turn_began = now;
  next_->push(now + from_seconds(to_seconds(streams_[which].left.work) / speed_),
              {balance_event::kind::item_made, self_, which});
}

void server::item_made(std::uint32_t which, time_point now) {
  stream& it = streams_[which];
  if (it.left.count == 0) return;
  if (frozen_) return next_->push(now + 10ms, {balance_event::kind::item_made, self_, which});
  --busy_;
  meter_.suspended(now - it.turn_began, now);
  if (--it.left.count == 0)
    --open_streams_;
  else
    next_->push(std::max(now, it.turn_began + it.left.every), {balance_event::kind::item_due, self_, which});
  start_waiting(now);
}

void server::leave(std::uint32_t slot, admission::request_outcome outcome) {
  attempt& it = all_->attempt(slot);
  it.counted = false;
  controller_.release(service_, 0, outcome);
  --by_router_[it.router];
}

void server::share(std::uint32_t slot, time_point now) {
  attempt& it = all_->attempt(slot);
  if (unwanted(it, now)) {
    leave(slot, admission::request_outcome::expired);
    return all_->close_attempt(slot);
  }
  advance(now);
  it.started = now;
  meter_.began(duration{0}, now);
  request& whose = all_->request_of(it);
  ++whose.executions;
  double work = whose.work;
  if (stumble_ > duration{0}) work = to_seconds(std::exchange(stumble_, duration{0})) * speed_;
  ++sharing_;
  shares_.push_back({attained_ + work, slot});
  std::push_heap(shares_.begin(), shares_.end());
  schedule(now);
}

double server::rate() const {
  if (frozen_ || sharing_ == 0) return 0;
  return speed_ * std::min(1., workers() / sharing_);
}

void server::advance(time_point now) {
  if (sharing_ > 0) attained_ += rate() * to_seconds(now - advanced_);
  advanced_ = now;
}

// An event that is too early costs one more look; only one that is too late has to be replaced.
void server::schedule(time_point now) {
  while (!shares_.empty() && all_->attempt(shares_.front().attempt).still == attempt::wanted::no &&
         !all_->attempt(shares_.front().attempt).counted) {
    const auto gone = shares_.front().attempt;
    std::pop_heap(shares_.begin(), shares_.end());
    shares_.pop_back();
    all_->close_attempt(gone);
  }
  const double speed = rate();
  if (speed <= 0 || shares_.empty()) return;
  const double left = std::max(0., shares_.front().done_at - attained_);
  const auto at = now + from_seconds(left / speed) + duration{1};
  if (due_ <= at && due_ >= now) return;
  due_ = at;
  next_->push(at, {balance_event::kind::sharing_due, self_, ++generation_});
}

void server::collect(std::uint32_t generation, time_point now, std::vector<std::uint32_t>& done) {
  if (generation != generation_) return;
  due_ = never;
  advance(now);
  // A request within a nanosecond of its end is done: rounding of the event's time.
  constexpr double rounding = 2e-9;
  while (!shares_.empty() && sharing_ > 0 && shares_.front().done_at <= attained_ + rounding) {
    const auto slot = shares_.front().attempt;
    std::pop_heap(shares_.begin(), shares_.end());
    shares_.pop_back();
    if (!all_->attempt(slot).counted) {
      all_->close_attempt(slot);
      continue;
    }
    if (worked(slot, now)) done.push_back(slot);
    --sharing_;
  }
  schedule(now);
}

void server::withdraw(std::uint32_t slot, time_point now) {
  attempt& it = all_->attempt(slot);
  if (model_->expired == server_model::overdue::served || !it.counted || it.awaiting) return;
  if (model_->discipline == discipline::fifo) return;  // found at dequeue
  advance(now);
  leave(slot, admission::request_outcome::expired);
  meter_.abandoned(now);
  --sharing_;
  schedule(now);
}

void server::lose_all(std::vector<std::uint32_t>& lost) {
  const auto lose = [&](std::uint32_t slot) {
    if (all_->attempt(slot).counted) {
      leave(slot, admission::request_outcome::expired);
      lost.push_back(slot);
    } else {
      all_->close_attempt(slot);
    }
  };
  for (const auto slot : queue_.take_all()) lose(slot);
  for (const auto slot : running_) lose(slot);
  for (const auto slot : awaiting_) lose(slot);
  for (const auto& each : shares_) lose(each.attempt);
  running_.clear();
  awaiting_.clear();
  stuck_.clear();
  shares_.clear();
  for (auto& each : streams_) each.left.count = 0;
  due_items_.clear();
  busy_ = sharing_ = open_streams_ = 0;
  due_ = never;
  ++generation_;
  begin_life();
}

void server::set_speed(double speed, double capacity, time_point now) {
  advance(now);
  speed_ = speed;
  capacity_ = capacity;
  schedule(now);
}

void server::freeze(bool frozen, time_point now, std::vector<std::uint32_t>& done) {
  advance(now);
  frozen_ = frozen;
  if (frozen) return;
  schedule(now);
  for (const auto slot : std::exchange(stuck_, {}))
    if (finish(slot, now)) done.push_back(slot);
  start_waiting(now);
}

rpc::load_report server::report(std::uint32_t router, time_point now) const {
  return controller_.report(service_, meter_.read(now), by_router_[router]);
}

void server::snapshot(time_point now) {
  while (past_.size() > 1 && past_[1].at <= now - report_delay_) past_.pop_front();
  past_.push_back({now, report(0, now), by_router_});
}

rpc::load_report server::past_report(std::uint32_t router, time_point now) const {
  if (past_.empty()) return report(router, now);
  auto at = past_.begin();
  while (at + 1 != past_.end() && (at + 1)->at <= now - report_delay_) ++at;
  auto load = at->load;
  load.yours = at->yours[router];
  load.age = now - at->at;
  return load;
}

}  // namespace troupe::simulator
