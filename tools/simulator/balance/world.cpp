#include "world.hpp"

#include <algorithm>
#include <numeric>

#include "baselines/dynamic_score.hpp"
#include "choosing_client.hpp"
#include "routing_client.hpp"

namespace troupe::simulator {

namespace {

constexpr duration keep_alive_every = 250ms;

std::uint64_t stream(std::uint64_t seed, std::uint64_t which) { return mix(seed * 0x10001 + which); }

}  // namespace

std::string unfit(const entrant& who, const scenario& what) {
  if (who.name == "troupe" && what.servers.group > 0) return "a call cannot be restricted to some replicas";
  if (!what.policies.empty() &&
      std::find(what.policies.begin(), what.policies.end(), who.name) == what.policies.end())
    return "not asked for";
  return {};
}

result<outcome> run(const scenario& what, const entrant& who, std::uint64_t seed) {
  world it(what, seed);
  if (const auto entered = it.enter(who); !entered) return entered.error();
  return it.run();
}

world::world(const scenario& what, std::uint64_t seed)
    : what_(what),
      seed_(seed),
      arrivals_(stream(seed, 1)),
      levels_(stream(seed, 2)),
      on_the_way_(what.servers.count),
      wakes_(what.routers, never) {
  places_.reserve(what.servers.count);
  for (server_index i = 0; i < what.servers.count; ++i) {
    places_.push_back({server(what.servers, i, what.routers, all_, next_),
                       random_source(stream(seed, 1000 + i)), what.speed.base[i % what.speed.base.size()]});
    places_[i].server.remember(what.network.report_delay);
    for (std::uint32_t k = 0; k < what.servers.group; ++k) groups_.push_back((i + k) % what.servers.count);
    if (what.servers.group > 0)
      std::sort(groups_.end() - static_cast<std::ptrdiff_t>(what.servers.group), groups_.end());
  }
  announced_.reserve(what.servers.count);
  double given = 0;
  for (std::uint32_t r = 0; r < what.routers; ++r) {
    const auto own = what.arrivals.shares;
    const double rest = 1 - std::accumulate(own.begin(), own.end(), 0.);
    given += r < own.size() ? own[r] : rest / std::max(1., static_cast<double>(what.routers - own.size()));
    shares_.push_back(given);
  }
  over_time_.servers = what.servers.count;
}

world::~world() = default;

result<void> world::enter(const entrant& who) {
  if (const auto sound = options_with(who.settings); !sound) return sound.error();
  policy_context of{.servers = what_.servers.count,
                    .routers = what_.routers,
                    .workers = what_.servers.workers,
                    .deadline = what_.deadline,
                    .oracle = this,
                    .settings = who.settings};
  // Speeds that were found in a recording are nobody's weights.
  if (what_.speed.base.size() > 1 && what_.arrivals.recorded.empty())
    for (const auto& each : places_) of.static_weights.push_back(each.base);
  for (std::uint32_t r = 0; r < what_.routers; ++r) {
    of.router = r;
    of.zones.clear();
    if (what_.network.zones > 1)
      for (server_index i = 0; i < what_.servers.count; ++i)
        of.zones.push_back(zone_of(i) == zone_of(r) ? proximity::same_zone : proximity::remote);
    const auto seed = stream(seed_, 1'000'000 + r);
    if (who.name == "troupe" && !who.make) {
      clients_.push_back(std::make_unique<routing_client>(what_, of, seed, *this, start_));
      continue;
    }
    std::unique_ptr<policy> chooser;
    if (who.make) {
      chooser = who.make(of, seed);
    } else {
      auto made = make_policy(who.name, of, seed);
      if (!made) return error{made.error().code, made.error().message + ", or troupe for the whole router"};
      chooser = std::move(*made);
    }
    clients_.push_back(std::make_unique<choosing_client>(what_, std::move(chooser), *this));
  }
  return {};
}

outcome world::run() {
  schedule_incidents();
  for (server_index i = 0; i < what_.servers.count; ++i) {
    draw_speed(i);
    if (places_[i].present) tell({{}, change::kind::told_appeared, i});
  }
  keeps_alive_ = clients_.front()->wants_keep_alive();
  next_.push(now_ + what_.tick, {balance_event::kind::ticks});
  if (keeps_alive_) next_.push(now_ + keep_alive_every, {balance_event::kind::keep_alive});
  samples_.reserve(static_cast<std::size_t>(what_.rate_at({}) * to_seconds(what_.lasts) * 1.1));
  schedule_arrival();
  const auto end = start_ + what_.lasts;
  while (live_ > 0 || now_ < end) {
    const auto soonest = std::min(next_.next(), deadlines_.empty() ? never : deadlines_.top().at);
    if (soonest > end && live_ == 0) break;
    if (!deadlines_.empty() && deadlines_.top().at <= next_.next()) {
      expire(deadlines_.top().at);
      continue;
    }
    const auto event = next_.pop();
    now_ = event.at;
    perform(event.what);
  }
  counted_.repeats = all_.repeats();
  return conclude(what_, samples_, counted_, std::move(over_time_));
}

void world::perform(const balance_event& what) {
  switch (what.what) {
    case balance_event::kind::request_arrives:
      return request_arrives();
    case balance_event::kind::follow_up_arrives:
      --live_;
      return begin_request(&what_.arrivals.follow_ups[what.subject]);
    case balance_event::kind::attempt_arrives:
      return attempt_arrives(what.subject);
    case balance_event::kind::attempt_done:
      return attempt_done(what.subject, what.detail);
    case balance_event::kind::attempt_rejected:
      return refuse(what.subject, static_cast<admission::reject_reason>(what.detail));
    case balance_event::kind::sharing_due:
      return sharing_due(what.subject, what.detail);
    case balance_event::kind::answer_arrives:
      return answer_arrives(what.subject);
    case balance_event::kind::withdraw_arrives:
      return withdraw_arrives(what.subject, what.detail);
    case balance_event::kind::probe_arrives:
      return probe_arrives(what.subject);
    case balance_event::kind::probe_answered:
      return probe_answered(what.subject);
    case balance_event::kind::client_wakes:
      if (wakes_[what.subject] > now_) return;
      wakes_[what.subject] = never;
      return with_client(what.subject, [&](client& it) { it.wake(now_); });
    case balance_event::kind::speed_changes:
      return draw_speed(what.subject);
    case balance_event::kind::item_due:
      return places_[what.subject].server.item_due(what.detail, now_);
    case balance_event::kind::item_made:
      return places_[what.subject].server.item_made(what.detail, now_);
    case balance_event::kind::incident_changes:
      return apply(timeline_[what.subject]);
    case balance_event::kind::ticks:
      return tick();
    case balance_event::kind::keep_alive:
      return keep_alive();
  }
}

// --- Requests --------------------------------------------------------------------------------------------

std::span<const server_index> world::candidates(request_ref what) const {
  if (what_.servers.group == 0) return announced_;
  const auto group = what_.servers.group;
  const auto key = all_.request(what.slot).key % what_.servers.count;
  return std::span(groups_).subspan(key * group, group);
}

attempt_ref world::transmit(request_ref what, server_index to, std::uint64_t tag, rpc::attempt_kind which,
                            std::uint32_t bounce_at) {
  TROUPE_INVARIANT(all_.current(what) && to < what_.servers.count);
  const auto slot = all_.open_attempt(what.slot);
  attempt& it = all_.attempt(slot);
  it.tag = tag;
  it.bounce_at = bounce_at;
  it.kind = which;
  it.sent = now_;
  it.deadline = all_.request(what.slot).deadline;
  it.server = to;
  it.router = acting_;
  ++on_the_way_[to];
  if (now_ >= start_ + what_.warm_up) ++counted_.attempts;
  ++over_time_.sent[cell_of(it)];
  next_.push(now_ + one_way(acting_, to), {balance_event::kind::attempt_arrives, slot});
  return {slot, it.generation};
}

/// Where the series count an attempt: when it was sent, at its server.
std::size_t world::cell_of(const attempt& what) {
  const auto row = static_cast<std::size_t>((what.sent - start_) / series::step);
  if (over_time_.sent.size() <= row * over_time_.servers) {
    over_time_.sent.resize((row + 1) * over_time_.servers);
    over_time_.refused.resize(over_time_.sent.size());
  }
  return row * over_time_.servers + what.server;
}

void world::attempt_arrives(std::uint32_t slot) {
  attempt& it = all_.attempt(slot);
  place& at = places_[it.server];
  if (at.present && at.server.frozen()) return at.server.leave_unread(slot);
  --on_the_way_[it.server];
  const auto method = all_.request_of(it).method;
  if (!at.present) return answer(slot, ending::failure);
  if (at.sinkhole || at.failing_method == method) {
    ++all_.request_of(it).executions;
    it.reports = true;
    it.report = report(it.server, it.router);
    return answer(slot, ending::failure);
  }
  const auto decision = at.server.admit(slot, now_);
  switch (decision.action) {
    case admission::admission_decision::kind::admit:
      return;
    case admission::admission_decision::kind::bounce:
      return bounce(slot);
    case admission::admission_decision::kind::reject:
      return refuse(slot, decision.rejection.reason);
  }
}

void world::bounce(std::uint32_t slot) {
  attempt& it = all_.attempt(slot);
  it.reports = true;
  it.report = report(it.server, it.router);
  // As if it had been a probe: it was never let in.
  if (it.sent >= start_ + what_.warm_up) ++counted_.bounced, --counted_.attempts;
  --over_time_.sent[cell_of(it)];
  answer(slot, ending::bounced);
}

void world::refuse(std::uint32_t slot, admission::reject_reason reason) {
  attempt& it = all_.attempt(slot);
  it.reports = true;
  it.report = report(it.server, it.router);
  it.report.flags = it.report.flags | admission::load_flag_for(reason);
  it.advice = admission::retry_advice_for(it.kind);
  if (it.sent >= start_ + what_.warm_up) ++counted_.refused;
  ++over_time_.refused[cell_of(it)];
  answer(slot, ending::refused);
}

void world::attempt_done(std::uint32_t slot, std::uint32_t generation) {
  attempt& it = all_.attempt(slot);
  if (it.generation != generation || !it.counted) return;  // lost with its server
  if (places_[it.server].server.finish(slot, now_)) answer(slot, ending::success);
}

void world::sharing_due(server_index which, std::uint32_t generation) {
  done_.clear();
  places_[which].server.collect(generation, now_, done_);
  for (const auto slot : done_) answer(slot, ending::success);
}

void world::answer(std::uint32_t slot, ending how) {
  attempt& it = all_.attempt(slot);
  it.how = how;
  if (what_.network.report_delay > duration{0} && it.reports && how == ending::success) {
    it.report = report(it.server, it.router);
    it.report.spent = it.spent;  // its own times are never late
  }
  next_.push(now_ + one_way(it.router, it.server), {balance_event::kind::answer_arrives, slot});
}

void world::answer_arrives(std::uint32_t slot) {
  const attempt it = all_.attempt(slot);
  if (it.still == attempt::wanted::yes)
    with_client(it.router, [&](client& whose) {
      whose.answered(it.tag, it.server, {it.how, it.reports ? &it.report : nullptr, it.advice}, now_);
    });
  all_.close_attempt(slot);
}

void world::withdraw(attempt_ref what) {
  if (!all_.current(what)) return;
  attempt& it = all_.attempt(what.slot);
  it.still = attempt::wanted::no;
  next_.push(now_ + one_way(it.router, it.server),
             {balance_event::kind::withdraw_arrives, what.slot, what.generation});
}

void world::withdraw_arrives(std::uint32_t slot, std::uint32_t generation) {
  if (!all_.current(attempt_ref{slot, generation})) return;
  places_[all_.attempt(slot).server].server.withdraw(slot, now_);
}

void world::finish(request_ref what, ending how, server_index by) {
  TROUPE_INVARIANT(all_.current(what));  // each request ends exactly once
  const request& it = all_.request(what.slot);
  // What it awaited on purpose is nobody's delay.
  const auto latency = how == ending::timed_out ? it.deadline - it.arrived : now_ - it.arrived - it.awaits;
  samples_.push_back({static_cast<float>(to_seconds(it.arrived - start_)),
                      static_cast<float>(to_seconds(latency)), static_cast<std::uint16_t>(by), how,
                      zone_of(it.router) == zone_of(by), it.criticality,
                      it.router >= what_.arrivals.shares.size()});
  // A follow-up counts as live until it arrives, so that the run waits for it.
  if (it.follow_up)
    next_.push(now_ + what_.arrivals.follow_ups[*it.follow_up].arrives,
               {balance_event::kind::follow_up_arrives, *it.follow_up});
  else
    --live_;
  all_.close_request(what.slot);
}

void world::expire(time_point until) {
  now_ = until;
  const auto whose = deadlines_.top().whose;
  deadlines_.pop();
  if (!all_.current(whose)) return;
  with_client(all_.request(whose.slot).router,
              [&](client& it) { it.expired(all_.request(whose.slot).mark, now_); });
}

// --- Probes ----------------------------------------------------------------------------------------------

void world::probe(server_index whom) {
  if (now_ >= start_ + what_.warm_up) ++counted_.probes;
  std::uint32_t slot = 0;
  if (free_probes_.empty()) {
    slot = static_cast<std::uint32_t>(probes_.size());
    probes_.emplace_back();
  } else {
    slot = free_probes_.back();
    free_probes_.pop_back();
  }
  probes_[slot] = {acting_, whom, now_, {}};
  next_.push(now_ + one_way(acting_, whom), {balance_event::kind::probe_arrives, slot});
}

void world::probe_arrives(std::uint32_t slot) {
  probing& it = probes_[slot];
  if (!places_[it.server].present || places_[it.server].server.frozen()) return free_probes_.push_back(slot);
  it.load = report(it.server, it.router);
  next_.push(now_ + one_way(it.router, it.server), {balance_event::kind::probe_answered, slot});
}

void world::probe_answered(std::uint32_t slot) {
  const probing it = probes_[slot];
  free_probes_.push_back(slot);
  with_client(it.router, [&](client& whose) { whose.probed(it.server, it.load, now_ - it.sent, now_); });
}

rpc::load_report world::report(server_index which, std::uint32_t router) const {
  const place& at = places_[which];
  if (at.sinkhole) return {.workers = what_.servers.workers, .limit = what_.servers.admission.max_in_flight};
  return what_.network.report_delay == duration{0} ? at.server.report(router, now_)
                                                   : at.server.past_report(router, now_);
}

// --- Time ------------------------------------------------------------------------------------------------

void world::wake_at(time_point when) {
  if (when >= wakes_[acting_]) return;
  wakes_[acting_] = when;
  next_.push(std::max(when, now_), {balance_event::kind::client_wakes, acting_});
}

void world::tick() {
  next_.push(now_ + what_.tick, {balance_event::kind::ticks});
  for (std::uint32_t r = 0; r < what_.routers; ++r) with_client(r, [&](client& it) { it.tick(now_); });
  if (what_.network.report_delay > duration{0})
    for (auto& each : places_) each.server.snapshot(now_);
  if (now_ < start_ + what_.warm_up || now_ >= start_ + what_.lasts) return;
  std::uint32_t most = 0, sum = 0, present = 0, most_streams = 0, streams = 0;
  for (const auto& each : places_) {
    if (!each.present) continue;
    most = std::max(most, each.server.in_flight());
    sum += each.server.in_flight();
    most_streams = std::max(most_streams, each.server.streams());
    streams += each.server.streams();
    ++present;
  }
  counted_.most_in_flight += most;
  counted_.mean_in_flight += static_cast<double>(sum) / std::max(1u, present);
  counted_.most_streams += most_streams;
  counted_.mean_streams += static_cast<double>(streams) / std::max(1u, present);
  const auto row = static_cast<std::size_t>((now_ - start_) / series::step);
  over_time_.in_flight.resize((row + 1) * over_time_.servers);
  for (server_index i = 0; i < what_.servers.count; ++i)
    over_time_.in_flight[row * over_time_.servers + i] = places_[i].server.in_flight();
}

void world::keep_alive() {
  next_.push(now_ + keep_alive_every, {balance_event::kind::keep_alive});
  for (std::uint32_t r = 0; r < what_.routers; ++r)
    for (server_index i = 0; i < what_.servers.count; ++i)
      if (places_[i].present)
        with_client(r, [&](client& it) { it.keep_alive(i, !places_[i].server.frozen(), now_); });
}

duration world::one_way(std::uint32_t router, server_index which) const {
  const auto across = zone_of(router) == zone_of(which) ? duration{0} : what_.network.across_zones;
  return (what_.network.round_trip + across) / 2;
}

// --- The truth -------------------------------------------------------------------------------------------

std::uint32_t world::in_flight(server_index which) const {
  return on_the_way_[which] + places_[which].server.in_flight() - places_[which].server.awaiting();
}

double world::workers(server_index which) const { return places_[which].server.workers(); }

double world::speed(server_index which) const {
  const place& at = places_[which];
  return at.present && !at.sinkhole && !at.server.frozen() ? at.server.speed() : 0;
}

duration world::network(server_index which) const { return 2 * one_way(acting_, which); }

}  // namespace troupe::simulator
