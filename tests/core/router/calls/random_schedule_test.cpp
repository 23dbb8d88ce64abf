// A randomized test of the router's guarantees to callers.
//
// Each seed drives one router through a random schedule of events:
//
// - calls with every idempotency, criticality and hedging setting;
// - responses, redirects, and rejections with and without do-not-retry advice;
// - connections that break, become unresponsive or become congested;
// - nodes that join, drain, restart and leave.
//
// The test checks its invariants against the actions that the router emits. `TROUPE_SEEDS` sets the number of
// seeds (default 200), and `TROUPE_SEED` runs a single seed.
#include <cstdlib>
#include <map>
#include <set>
#include <string>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "router_fixture.hpp"
#include "support/policy_kinds.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using namespace troupe::router::test;
using rpc::attempt_outcome;
using rpc::idempotency;

std::uint64_t integer_from_env(const char* name, std::uint64_t fallback) {
  const char* text = std::getenv(name);
  return text != nullptr ? std::strtoull(text, nullptr, 10) : fallback;
}

options options_for_seed(std::uint64_t seed) {
  options config;
  config.max_calls = seed % 5 == 0 ? 20 : 1000;
  config.retry.max_attempts = 1 + static_cast<std::uint32_t>(seed % 8);
  config.retry_tuning.initial_budget = static_cast<double>(seed % 7) * 5;
  config.retry_tuning.max_budget = config.retry_tuning.initial_budget + 20;
  config.policy = static_cast<balancing::policy_kind>(seed % balancing::policy_kinds().size());
  return config;
}

class schedule {
 public:
  explicit schedule(std::uint64_t seed)
      : seed_(seed), random_(seed), settings_(options_for_seed(seed)), fixture_(settings_, seed) {}

  /// Counts how often each kind of event occurred over all random seeds. The test requires every count to be
  /// nonzero, which shows that the schedules exercise every feature.
  struct coverage {
    std::uint64_t hedges = 0, stall_hedges = 0, failovers = 0, throttled = 0, advised_no_retry = 0,
                  exempt = 0, redirected = 0;
  };

  void run(coverage& totals) {
    const int steps = 300 + static_cast<int>(random_.below(300));
    for (int i = 0; i < steps; ++i) step();
    finish_and_verify();
    const auto& stats = fixture_.core.stats();
    totals.hedges += stats.hedges;
    totals.stall_hedges += stats.stall_hedges;
    totals.failovers += stats.failovers;
    totals.throttled += stats.throttled;
    totals.redirected += stats.redirects;
    for (const auto& [id, call] : calls_) {
      totals.advised_no_retry += call.advised_no_retry;
      totals.exempt += !call.exempt.empty();
    }
  }

 private:
  struct observed_call {
    call_spec spec;
    std::map<attempt_id, attempt_outcome> attempts;  // attempts in flight count as `lost`
    // Attempts that were rejected as temporarily unavailable, and so do not count against the attempt limit.
    std::set<attempt_id> exempt;
    std::set<attempt_id> redirectable;
    bool redirected = false;
    bool advised_no_retry = false;
    bool ended = false;
  };
  struct observed_attempt {
    call_id call;
    node_id to;
  };

  /// Returns true if this run simulates an overloaded service, which has a high call rate and rejects most
  /// calls. One random seed in three does.
  bool is_overloaded() const { return seed_ % 3 == 0; }
  int random_node() { return 1 + static_cast<int>(random_.below(5)); }

  void step() {
    const std::uint32_t roll = random_.below(100);
    if (roll < 35) {
      start_call();
    } else if (roll < 65) {
      resolve_attempt();
    } else if (roll < 75) {
      fixture_.add_node(random_node());
    } else if (roll < 85) {
      fixture_.link_up(random_node());
    } else if (roll < 88) {
      break_link(random_node());
    } else {
      inject_rare_event(roll);
    }
    observe();
    if (random_.below(3) == 0) {
      advance(duration{static_cast<std::int64_t>(random_.uniform() * (is_overloaded() ? 8e6 : 40e6))});
    }
  }

  void inject_rare_event(std::uint32_t roll) {
    const int number = random_node();
    switch (roll) {
      case 88:
        fixture_.core.on_keepalive_timeout(node_number(number), fixture_.now, fixture_.out);
        break;
      case 89:
        fixture_.core.on_pong(node_number(number), fixture_.now);
        break;
      case 90:
        fixture_.core.on_link_congested(node_number(number), true, fixture_.now, fixture_.out);
        break;
      case 91:
      case 92:
        fixture_.core.on_link_congested(node_number(number), false, fixture_.now, fixture_.out);
        break;
      case 93:
        fixture_.set_status(number, node_status::draining);
        break;
      case 94:
        fixture_.set_status(number, node_status::gone);
        break;
      case 95:
        fixture_.set_status(number, node_status::serving, random_.below(2) == 0);
        break;
      case 96: {
        node_view restarted = fixture_.view(number);
        restarted.self.epoch = {++epoch_};
        fixture_.update_node(restarted);
        break;
      }
      case 97:
        if (!calls_.empty()) fixture_.core.cancel(random_entry(calls_)->first, fixture_.now, fixture_.out);
        break;
      case 98:
        fixture_.respond({random_()});
        break;
      default: {
        node_view without_services = fixture_.view(number);
        without_services.services.clear();
        fixture_.update_node(without_services);
      }
    }
  }

  template <class Map>
  typename Map::iterator random_entry(Map& entries) {
    auto found = entries.lower_bound({random_()});
    if (found == entries.end()) found = entries.begin();
    return std::next(found, random_.below(2) && std::next(found) != entries.end() ? 1 : 0);
  }

  void start_call() {
    call_spec spec =
        fixture_.spec(static_cast<idempotency>(random_.below(3)),
                      duration{static_cast<std::int64_t>(random_.uniform() * 400e6) - 1'000'000});
    spec.method.ordinal =
        static_cast<std::uint16_t>(random_.below(is_overloaded() ? 2 : 40));  // the throttle is per method
    spec.traits.hedge = static_cast<rpc::hedging>(random_.below(2));
    spec.traits.criticality = static_cast<rpc::criticality>(random_.below(3));
    if (random_.below(4) == 0) spec.affinity = random_();
    if (random_.below(10) == 0) spec.pinned_node = node_number(random_node());
    const call_id call = fixture_.core.begin(spec, fixture_.now, fixture_.out);
    REQUIRE_FALSE(calls_.contains(call));
    REQUIRE(router_core::slot_of(call) < settings_.max_calls);
    calls_[call].spec = spec;
    ++started_calls_;
    hedgeable_calls_ += spec.traits.hedge == rpc::hedging::on;
  }

  // Picks one of the eight in-flight attempts with the lowest IDs, and ends it with a random outcome.
  void resolve_attempt() {
    if (open_attempts_.empty()) return;
    const auto first = open_attempts_.begin();
    const auto chosen = std::next(
        first, random_.below(static_cast<std::uint32_t>(std::min<std::size_t>(open_attempts_.size(), 8))));
    const attempt_id attempt = chosen->first;
    observed_call& call = calls_.at(chosen->second.call);
    const std::uint32_t roll = is_overloaded() && random_.below(3) > 0 ? 6 : random_.below(10);
    // The router may already have abandoned this attempt. That is intended, because it tests late responses.
    if (roll < 6) {
      open_attempts_.erase(chosen);
      call.attempts[attempt] = attempt_outcome::responded;
      respond(attempt, roll < 4 ? code::ok : code::internal);
    } else if (roll == 6 && !call.redirected && call.redirectable.contains(attempt)) {
      open_attempts_.erase(chosen);
      call.attempts[attempt] = attempt_outcome::redirected;
      call.redirected = true;
      rpc::load_report load;
      load.in_flight = 20 + random_.below(20);
      load.recent.service_time = 2ms;
      fixture_.redirect(attempt, load);
    } else if (roll < 8) {
      open_attempts_.erase(chosen);
      call.attempts[attempt] = attempt_outcome::rejected;
      reject(call, attempt, roll == 6);
    } else {
      open_attempts_.erase(chosen);
      call.attempts[attempt] = attempt_outcome::never_sent;
      fixture_.core.on_send_failed(attempt, "full", fixture_.now, fixture_.out);
    }
  }

  void respond(attempt_id attempt, troupe::code code) {
    rpc::load_report load;
    load.in_flight = random_.below(20);
    load.recent.queue_delay = random_.below(8) == 0 ? 20ms : 0ms;
    load.recent.service_time = 2ms;
    fixture_.respond(attempt, code, &load);
  }

  void reject(observed_call& call, attempt_id attempt, bool overloaded) {
    if (!overloaded) {
      call.exempt.insert(attempt);
      fixture_.reject(attempt, code::unavailable, "the service is restarting");
    } else if (random_.below(10) == 0) {
      call.advised_no_retry = true;
      fixture_.reject_no_retry(attempt);
    } else {
      fixture_.reject(attempt, code::resource_exhausted);
    }
  }

  void break_link(int number) {
    for (auto entry = open_attempts_.begin(); entry != open_attempts_.end();) {
      entry = entry->second.to == node_number(number) ? open_attempts_.erase(entry) : std::next(entry);
    }
    fixture_.link_down(number, "reset");
  }

  void advance(duration time) {
    const time_point end = fixture_.now + time;
    while (fixture_.core.next_deadline() <= end) {
      fixture_.now = std::max(fixture_.now, fixture_.core.next_deadline());
      fixture_.core.tick(fixture_.now, fixture_.out);
      observe();
    }
    fixture_.now = end;
    fixture_.core.tick(fixture_.now, fixture_.out);
    observe();
    for (const auto& [id, call] : calls_) REQUIRE((call.ended || fixture_.now <= call.spec.deadline + 1ms));
  }

  void observe() {
    for (const action& emitted : fixture_.out) {
      if (const auto* sent = std::get_if<send_attempt>(&emitted)) observe_send(*sent);
      if (const auto* completion = std::get_if<finish>(&emitted)) observe_finish(*completion);
      if (const auto* cancellation = std::get_if<cancel_attempt>(&emitted)) {
        REQUIRE(
            calls_.at(router_core::call_of(cancellation->attempt)).attempts.contains(cancellation->attempt));
      }
    }
    fixture_.out.clear();
    const auto& stats = fixture_.core.stats();
    const double seconds = to_seconds(fixture_.now - start_time_);
    const double granted = settings_.retry_tuning.initial_budget +
                           settings_.retry.budget_ratio * static_cast<double>(started_calls_) +
                           settings_.retry_tuning.budget_per_second * seconds;
    // Retries and hedges must stay within their budgets, except that each call may have one free retry.
    REQUIRE(fixture_.core.retry_budget(fixture_.echo, fixture_.now) >= -1e-9);
    REQUIRE(static_cast<double>(stats.hedges) <=
            1 + settings_.retry_tuning.hedge_budget_ratio * static_cast<double>(hedgeable_calls_) + 1e-6);
    REQUIRE(static_cast<double>(stats.stall_hedges + stats.hedges + stats.failovers) <=
            granted + static_cast<double>(started_calls_) + 1e-6);
  }

  void observe_send(const send_attempt& sent) {
    observed_call& call = calls_.at(sent.call);
    REQUIRE_FALSE(call.ended);
    REQUIRE(sent.remaining > 0s);
    REQUIRE(sent.remaining <= call.spec.deadline - fixture_.now + 40ms);
    REQUIRE(router_core::call_of(sent.attempt) == sent.call);
    REQUIRE(sent.number >= 1);
    REQUIRE(sent.number <= 15);
    if (call.spec.pinned_node) REQUIRE(sent.to == call.spec.pinned_node);
    // An attempt ID may be reused only if its earlier attempt can receive no further response.
    if (call.attempts.contains(sent.attempt))
      REQUIRE((call.attempts[sent.attempt] == attempt_outcome::never_sent ||
               call.attempts[sent.attempt] == attempt_outcome::redirected ||
               call.exempt.contains(sent.attempt)));
    call.exempt.erase(sent.attempt);
    // A non-idempotent call may be resent only if none of its earlier attempts can have been executed.
    if (call.spec.traits.idempotency == idempotency::none)
      for (const auto& [id, outcome] : call.attempts)
        REQUIRE((outcome == attempt_outcome::never_sent || outcome == attempt_outcome::rejected ||
                 outcome == attempt_outcome::redirected));
    // A busy replica may return a request unexecuted (a redirect) only on the call's first attempt, and only
    // if the call is not addressed to a specific node.
    if (sent.redirect_threshold > 0) {
      REQUIRE(call.attempts.empty());
      REQUIRE_FALSE(call.spec.pinned_node);
      call.redirectable.insert(sent.attempt);
    }
    call.attempts[sent.attempt] = attempt_outcome::lost;
    std::uint32_t counted_attempts = 0;
    for (const auto& [id, outcome] : call.attempts)
      counted_attempts += outcome != attempt_outcome::never_sent && outcome != attempt_outcome::redirected &&
                          !call.exempt.contains(id);
    // One attempt beyond `max_attempts` is allowed if all replicas that the call tried are unresponsive.
    REQUIRE(counted_attempts <= settings_.retry.max_attempts + (settings_.retry.max_attempts > 1 ? 1 : 0));
    open_attempts_[sent.attempt] = {sent.call, sent.to};
  }

  void observe_finish(const finish& completion) {
    observed_call& call = calls_.at(completion.call);
    REQUIRE_FALSE(call.ended);
    call.ended = true;
    if (completion.winner) {
      REQUIRE(router_core::call_of(completion.winner) == completion.call);
      REQUIRE(call.attempts.at(completion.winner) == attempt_outcome::responded);
    } else {
      REQUIRE(completion.failure.code != code::ok);
      REQUIRE_FALSE(completion.failure.message.empty());
      const bool is_throttled = completion.failure.message.find("client_throttle") != std::string::npos ||
                                completion.failure.message.find(
                                    "no other replica is likely to have spare capacity") != std::string::npos;
      REQUIRE((completion.advice == rpc::retry_advice::do_not_retry) ==
              (call.advised_no_retry || is_throttled));
    }
  }

  void finish_and_verify() {
    advance(1s);
    for (const auto& [id, call] : calls_) REQUIRE(call.ended);
    REQUIRE(fixture_.core.calls_in_flight() == 0);
    for (const auto& candidate : fixture_.core.explain(fixture_.echo, fixture_.now).candidates)
      REQUIRE(candidate.in_flight == 0);
  }

  std::uint64_t seed_;
  random_source random_;
  options settings_;
  router_fixture fixture_;
  time_point start_time_ = fixture_.now;
  std::uint64_t epoch_ = 1;
  std::uint64_t started_calls_ = 0;
  std::uint64_t hedgeable_calls_ = 0;
  std::map<call_id, observed_call> calls_;
  std::map<attempt_id, observed_attempt> open_attempts_;
};

}  // namespace

TEST_CASE(
    "in random schedules every call ends exactly once by its deadline and within its attempt limit without "
    "unsafe retries" *
    doctest::test_suite("slow")) {
  const std::uint64_t single_seed = integer_from_env("TROUPE_SEED", 0);
  const std::uint64_t last_seed = single_seed != 0 ? single_seed : integer_from_env("TROUPE_SEEDS", 200);
  schedule::coverage totals;
  for (std::uint64_t seed = single_seed != 0 ? single_seed : 1; seed <= last_seed; ++seed) {
    INFO("replay with TROUPE_SEED=", seed);
    schedule(seed).run(totals);
  }
  if (single_seed != 0) return;
  CHECK(totals.hedges > 0);
  CHECK(totals.stall_hedges > 0);
  CHECK(totals.failovers > 0);
  CHECK(totals.throttled > 0);
  CHECK(totals.advised_no_retry > 0);
  CHECK(totals.exempt > 0);
  CHECK(totals.redirected > 0);
}
