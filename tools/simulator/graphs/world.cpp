#include "world.hpp"

#include <algorithm>

namespace troupe::simulator {

namespace {

constexpr std::uint32_t tries_max = 2;
constexpr auto normal = rpc::criticality::normal;

}  // namespace

graph_world::graph_world(const graph_scenario& what, const graph_policy& who, std::uint64_t seed)
    : how_(what), who_(who), random_(seed), users_callees_(what.services.size()) {
  for (const auto& each : how_.services) {
    first_replica_.push_back(static_cast<std::uint32_t>(replicas_.size()));
    for (std::uint32_t i = 0; i < each.replicas; ++i) {
      auto& made = replicas_.emplace_back();
      made.at = who_.make(each, random_());
      made.callees.resize(how_.services.size());
    }
  }
  if (who_.limits_entries) limits_.emplace(how_);
  double all = 0;
  for (const auto& each : how_.entries) all += each.share;
  for (const auto& each : how_.entries) rates_.push_back(how_.load * how_.capacity() * each.share / all);
  by_entry_.resize(how_.entries.size());
  by_tenth_.resize(static_cast<std::size_t>(how_.lasts / 100ms) + 1);
}

graph_outcome graph_world::run() {
  const auto end = time_point{} + how_.lasts;
  for (std::uint32_t i = 0; i < how_.entries.size(); ++i) next_.push(now_, {event::asked, i});
  while (!next_.empty() && next_.next() < end) {
    const auto happened = next_.pop();
    now_ = happened.at;
    const auto which = happened.what.which;
    switch (happened.what.what) {
      case event::asked:
        ask(which);
        break;
      case event::arrives:
        arrive(which);
        break;
      case event::turn_ends:
        end_turn(which);
        break;
      case event::answered:
      case event::refused:
      case event::failed:
        hear(which, happened.what.what);
        break;
    }
  }
  sum_up();
  return told_;
}

void graph_world::sum_up() {
  const auto measured = to_seconds(how_.lasts - how_.warm_up);
  told_.goodput = static_cast<double>(answered_after_warm_up_) / measured / how_.capacity();
  if (worked_ > duration{0}) told_.wasted = to_seconds(wasted_) / to_seconds(worked_);
  duration surge = how_.lasts, calm{0};
  for (const auto& each : how_.slowdowns)
    surge = std::min(surge, each.from), calm = std::max(calm, each.until);
  for (std::size_t i = 0; i < by_entry_.size(); ++i) {
    const auto& kind = how_.entries[i];
    if (kind.surge > 1) {
      surge = std::min(surge, kind.surge_from);
      calm = std::max(calm, kind.surge_until);
    }
    if (kind.surge > 1 || by_entry_[i].asked == 0) continue;
    told_.worst_entry = std::min(told_.worst_entry, static_cast<double>(by_entry_[i].answered) /
                                                        static_cast<double>(by_entry_[i].asked));
  }
  if (calm > duration{0}) told_.recovery_s = recovery(surge, calm);
  if (latencies_.empty()) return;
  std::sort(latencies_.begin(), latencies_.end());
  for (const auto each : latencies_) told_.mean_ms += each / static_cast<double>(latencies_.size());
  told_.p50_ms = latencies_[latencies_.size() / 2];
  told_.p99_ms = latencies_[latencies_.size() * 99 / 100];
}

double graph_world::share_in_time(duration from, duration until) const {
  request_counts all;
  for (auto at = static_cast<std::size_t>(from / 100ms); at < static_cast<std::size_t>(until / 100ms); ++at) {
    all.asked += by_tenth_[at].asked;
    all.answered += by_tenth_[at].answered;
  }
  return all.asked > 0 ? static_cast<double>(all.answered) / static_cast<double>(all.asked) : 1;
}

double graph_world::recovery(duration surge, duration calm) const {
  // A second at a time: of a few requests one more or less is chance.
  const double usual = share_in_time(how_.warm_up, surge);
  double last = 0;
  for (auto at = calm; at + 1s < how_.lasts; at += 100ms)
    if (share_in_time(at, at + 1s) < .9 * usual) last = to_seconds(at + 100ms - calm);
  return last;
}

void graph_world::ask(std::uint32_t entry) {
  const auto& kind = how_.entries[entry];
  const auto since = now_.time_since_epoch();
  const bool is_surge = since >= kind.surge_from && since < kind.surge_until;
  const double rate = rates_[entry] * (is_surge ? kind.surge : 1);
  next_.push(now_ + from_seconds(random_.exponential(1 / rate)), {event::asked, entry});
  ++by_tenth_[static_cast<std::size_t>(since / 100ms)].asked;
  if (since >= how_.warm_up) ++by_entry_[entry].asked;
  if (limits_ && !limits_->lets_in(entry, now_)) return;
  if (free_users_.empty()) free_users_.push_back(&users_.emplace_back());
  auto* const made = free_users_.back();
  free_users_.pop_back();
  const auto flow = entry * how_.clients + random_.below(how_.clients);
  *made = {entry, flow, random_.uniform(), now_, now_ + how_.deadline, duration{0}};
  call(made, nobody, kind.service);
}

graph_world::callee& graph_world::callee_state(std::uint32_t above, service_index of) {
  return above == nobody ? users_callees_[of] : replicas_[visits_[above].replica].callees[of];
}

bool graph_world::is_too_dear(const visit& it) {
  auto& price = callee_state(it.above, it.service).price;
  if (!who_.heeds_prices || it.whose->level >= price.level) return false;
  if (now_ - price.heard < 100ms) return true;
  price.heard = now_;
  return false;
}

void graph_world::call(user_request* whose, std::uint32_t above, service_index service) {
  std::uint32_t which = 0;
  if (free_.empty()) {
    which = static_cast<std::uint32_t>(visits_.size());
    visits_.emplace_back();
  } else {
    which = free_.back();
    free_.pop_back();
  }
  visits_[which] = {};
  auto& made = visits_[which];
  made.whose = whose;
  made.above = above;
  made.service = service;
  made.replica = nobody;
  const bool is_throttled =
      who_.throttles && callee_state(above, service).throttle.refuses(normal, whose->level, now_);
  if (is_throttled || is_too_dear(made)) return next_.push(now_, {event::failed, which});
  send(which);
}

void graph_world::send(std::uint32_t which) {
  auto& it = visits_[which];
  const auto count = how_.services[it.service].replicas;
  const auto first = first_replica_[it.service];
  const auto other = [&](std::uint32_t than) {
    const auto drawn = first + random_.below(count);
    return drawn == than && count > 1 ? first + (drawn - first + 1) % count : drawn;
  };
  const auto one = other(it.replica), two = other(it.replica);
  it.replica = replicas_[one].in_flight <= replicas_[two].in_flight ? one : two;
  ++replicas_[it.replica].in_flight;
  it.sent = now_;
  callee_state(it.above, it.service).throttle.sent(normal, now_);
  next_.push(now_ + how_.way, {event::arrives, which});
}

void graph_world::arrive(std::uint32_t which) {
  auto& it = visits_[which];
  it.shown = {which, it.whose->level, it.whose->flow, it.whose->born, now_, it.whose->deadline};
  auto& at = replicas_[it.replica];
  if (!at.at->lets_in(it.shown, now_)) return answer(which, event::refused);
  work(at, it.service);
}

void graph_world::work(replica& at, service_index of) {
  while (at.busy < how_.services[of].workers) {
    if (!at.resumed.empty()) {
      const auto which = at.resumed.front();
      at.resumed.pop_front();
      ++at.busy;
      begin_turn(which);
      continue;
    }
    turned_away_.clear();
    const auto first = at.at->next(now_, turned_away_);
    for (const auto each : turned_away_) answer(each, event::refused);
    if (!first) return;
    ++at.busy;
    if (!first->has_begun) {
      auto& it = visits_[first->visit];
      it.began = now_;
      it.turn = draw_work(how_.services[of]) / static_cast<std::int64_t>(how_.services[of].steps.size() + 1);
      for (const auto& slow : how_.slowdowns)
        if (slow.service == of && now_ >= time_point(slow.from) && now_ < time_point(slow.until))
          it.turn = from_seconds(to_seconds(it.turn) * slow.times);
    }
    begin_turn(first->visit);
  }
}

duration graph_world::draw_work(const graph_service& of) {
  // A tenth of them take `longer` times as long as the others, and the mean stays.
  const double usual = to_seconds(of.work) / (.9 + .1 * of.longer);
  return from_seconds(random_.exponential(random_.below(10) == 0 ? usual * of.longer : usual));
}

void graph_world::begin_turn(std::uint32_t which) {
  next_.push(now_ + visits_[which].turn, {event::turn_ends, which});
}

void graph_world::end_turn(std::uint32_t which) {
  const auto service = visits_[which].service;
  const auto& steps = how_.services[service].steps;
  auto& at = replicas_[visits_[which].replica];
  --at.busy;
  if (limits_) limits_->worked(service, visits_[which].turn);
  visits_[which].whose->worked += visits_[which].turn;
  if (visits_[which].step < steps.size()) {
    const auto& asked = steps[visits_[which].step++];
    visits_[which].awaited = static_cast<std::uint32_t>(asked.size());
    for (const auto each : asked) call(visits_[which].whose, which, each);
  } else {
    const auto& it = visits_[which];
    at.at->ended(it.shown, it.began, now_);
    answer(which, event::answered);
  }
  work(at, service);
}

void graph_world::answer(std::uint32_t which, event how) {
  auto& it = visits_[which];
  --replicas_[it.replica].in_flight;
  const double price = replicas_[it.replica].at->price(now_);
  callee_state(it.above, it.service).price = {price, now_};
  if (it.above != nobody) replicas_[visits_[it.above].replica].at->heard(it.service, price, now_);
  next_.push(now_ + how_.way, {how, which});
}

void graph_world::hear(std::uint32_t which, event how) {
  if (const auto& it = visits_[which]; how == event::refused)
    callee_state(it.above, it.service).throttle.refused(normal, it.sent, now_);
  if (how == event::refused && ++visits_[which].tries < tries_max && now_ < visits_[which].whose->deadline)
    return send(which);
  const auto above = visits_[which].above;
  auto* const whose = visits_[which].whose;
  free_.push_back(which);
  if (above == nobody) return end(whose, how == event::answered);
  auto& it = visits_[above];
  it.failed = it.failed || how != event::answered;
  if (--it.awaited > 0) return;
  auto& at = replicas_[it.replica];
  if (it.failed) {
    at.at->ended(it.shown, it.began, now_);
    return answer(above, event::failed);
  }
  if (!at.at->queues_again(it.shown, now_)) at.resumed.push_back(above);
  work(at, it.service);
}

void graph_world::end(user_request* whose, bool is_answered) {
  free_users_.push_back(whose);
  is_answered = is_answered && now_ <= whose->deadline;
  if (limits_) limits_->ended(whose->entry, now_ - whose->born, is_answered);
  const auto came = whose->born.time_since_epoch();
  by_tenth_[static_cast<std::size_t>(came / 100ms)].answered += is_answered;
  // Goodput counts responses by the time of the response. Otherwise the calls that are still in flight at the
  // end of the run would count against rules with a high latency.
  answered_after_warm_up_ += is_answered && now_.time_since_epoch() >= how_.warm_up;
  if (came < how_.warm_up) return;
  worked_ += whose->worked;
  if (!is_answered) return void(wasted_ += whose->worked);
  ++by_entry_[whose->entry].answered;
  latencies_.push_back(to_seconds(now_ - whose->born) * 1000);
}

}  // namespace troupe::simulator
