// Microbenchmarks of load balancing and routing (Google Benchmark), with up to 10,000 replicas:
//
// - `pick` measures only the choice of a replica.
// - `whole_call` also updates the replica's statistics when the call starts and when its response arrives.
// - `memory` measures heap usage per replica.
// - `call` measures a call's path through the router's state machine, without any I/O.
#include <memory>
#include <string>
#include <vector>

#include <benchmark/benchmark.h>
#include <malloc.h>

#include <troupe/balancing/policy.hpp>

#include "balancing/replica_set.hpp"
#include "router/calls/router_core.hpp"

namespace {

using namespace troupe;
using balancing::policy_kind;

constexpr duration call_interval = 2us;
constexpr duration service_time = 100us;

/// A replica set in which every replica is reachable and has latency statistics.
class replica_fixture {
 public:
  replica_fixture(std::uint32_t count, policy_kind kind) : policy_(balancing::make_policy(kind)) {
    for (std::uint32_t i = 0; i < count; ++i) {
      balancing::replica_info info;
      info.node = {i + 1};
      replicas_.set_flag(replicas_.add(info), balancing::health_flag::unreachable, false);
    }
    for (std::uint32_t i = 0; i < 5 * count; ++i) {
      balancing::pick_args args;
      args.pinned_node = replicas_.node_of(i % count);
      const balancing::picked_replica picked = *replicas_.pick(*policy_, args, random_, now_);
      replicas_.on_attempt_start(picked, now_);
      now_ += service_time;
      end_attempt(picked, now_ - service_time);
    }
    now_ += 5s;
  }

  enum class keys : bool { none, distinct };
  balancing::picked_replica pick(keys key_mode, std::uint32_t group = 0) {
    now_ += call_interval;
    balancing::pick_args args;
    args.group = group;
    if (key_mode == keys::distinct) args.key = ++key_;
    return *replicas_.pick(*policy_, args, random_, now_);
  }
  void start_attempt(const balancing::picked_replica& picked) { replicas_.on_attempt_start(picked, now_); }
  void end_attempt(const balancing::picked_replica& picked, time_point started) {
    rpc::load_report load;
    load.in_flight = 1;
    load.workers = 4;
    load.recent.service_time = service_time;
    balancing::attempt_result attempt;
    attempt.group = picked.group;
    attempt.started = started;
    attempt.load = &load;
    replicas_.on_attempt_end(picked.replica, picked.generation, attempt, now_);
  }
  time_point now() const { return now_; }

 private:
  balancing::options settings_;
  time_point now_{1000s};
  balancing::replica_set replicas_{settings_, 1, now_};
  std::unique_ptr<balancing::policy> policy_;
  random_source random_{7};
  std::uint64_t key_ = 0;
};

std::uint32_t replica_count(const benchmark::State& state) {
  return static_cast<std::uint32_t>(state.range(0));
}

void pick(benchmark::State& state, policy_kind kind, replica_fixture::keys key_mode) {
  replica_fixture replicas(replica_count(state), kind);
  (void)replicas.pick(key_mode);  // The first pick builds the lookup tables.
  for (auto _ : state) benchmark::DoNotOptimize(replicas.pick(key_mode));
}

/// Measures choosing a replica and updating its statistics, with 64 calls in flight as in a busy client. Each
/// iteration completes the oldest call and starts a new one.
void whole_call(benchmark::State& state, policy_kind kind, replica_fixture::keys key_mode) {
  struct sent_call {
    balancing::picked_replica picked;
    time_point start_time;
  };
  replica_fixture replicas(replica_count(state), kind);
  std::vector<sent_call> in_flight(64);
  for (sent_call& slot : in_flight) {
    slot = {replicas.pick(key_mode), replicas.now()};
    replicas.start_attempt(slot.picked);
  }
  std::size_t oldest = 0;
  for (auto _ : state) {
    sent_call& slot = in_flight[oldest];
    replicas.end_attempt(slot.picked, slot.start_time);
    slot = {replicas.pick(key_mode), replicas.now()};
    replicas.start_attempt(slot.picked);
    oldest = (oldest + 1) % in_flight.size();
  }
}

#define TROUPE_AMONG(bench, name, ...) \
  BENCHMARK_CAPTURE(bench, name, __VA_ARGS__)->RangeMultiplier(10)->Range(10, 10'000)
TROUPE_AMONG(pick, dynamic_score, policy_kind::dynamic_score, replica_fixture::keys::none);
TROUPE_AMONG(pick, dynamic_score_keyed, policy_kind::dynamic_score, replica_fixture::keys::distinct);
TROUPE_AMONG(pick, consistent_hash, policy_kind::consistent_hash, replica_fixture::keys::distinct);
TROUPE_AMONG(pick, least_request, policy_kind::least_request, replica_fixture::keys::none);
TROUPE_AMONG(pick, by_load, policy_kind::by_load,
             replica_fixture::keys::none);  // This policy scans all replicas for every pick.
TROUPE_AMONG(whole_call, dynamic_score, policy_kind::dynamic_score, replica_fixture::keys::none);
TROUPE_AMONG(whole_call, dynamic_score_keyed, policy_kind::dynamic_score, replica_fixture::keys::distinct);
TROUPE_AMONG(whole_call, consistent_hash, policy_kind::consistent_hash, replica_fixture::keys::distinct);
TROUPE_AMONG(whole_call, least_request, policy_kind::least_request, replica_fixture::keys::none);
#undef TROUPE_AMONG

std::size_t heap_in_use() {
  const auto heap = mallinfo2();
  return heap.uordblks + heap.hblkhd;
}

/// Measures the load balancer's heap bytes per replica, with `range(0)` replicas and separate statistics for
/// `range(1)` groups of methods.
void memory(benchmark::State& state) {
  double bytes = 0;
  for (auto _ : state) {
    const std::size_t before = heap_in_use();
    const auto replicas = std::make_unique<replica_fixture>(replica_count(state), policy_kind::dynamic_score);
    for (std::uint32_t group = 0; group < state.range(1); ++group)
      (void)replicas->pick(replica_fixture::keys::none, group);
    bytes = static_cast<double>(heap_in_use() - before);
  }
  state.counters["bytes_per_replica"] = bytes / static_cast<double>(state.range(0));
}
BENCHMARK(memory)->ArgsProduct({{100, 1'000, 10'000}, {1, 4}})->Iterations(1)->Unit(benchmark::kMillisecond);

/// Measures the router's CPU time per call, with `range(0)` replicas and `range(1)` calls in flight. Each
/// iteration completes the oldest call and starts a new one.
void call(benchmark::State& state) {
  time_point now{1000s};
  router::router_core core({}, {1}, "", 7, now);
  router::actions actions;
  const router::service_ref service = core.intern("bench.Service");
  for (std::uint64_t i = 0; i < static_cast<std::uint64_t>(state.range(0)); ++i) {
    router::node_view node;
    node.self = {{i + 10}, {1}};
    node.services.push_back({"bench.Service", 100});
    core.on_node_changed(node, now, actions);
    core.on_link_up(node.self.node, now, actions);
  }
  rpc::load_report load;
  load.in_flight = 1;
  load.workers = 4;
  load.recent.service_time = 50us;
  std::vector<attempt_id> in_flight(static_cast<std::size_t>(state.range(1)));
  std::size_t next = 0;
  const auto step = [&] {
    now += call_interval;
    if (in_flight[next])
      core.on_response(in_flight[next], {rpc::attempt_outcome::responded, code::ok, {}, &load}, now, actions);
    actions.clear();
    core.begin({.service = service,
                .traits = {.idempotency = rpc::idempotency::idempotent},
                .deadline = now + 1s,
                .affinity = {},
                .pinned_node = {}},
               now, actions);
    for (const auto& action : actions)
      if (const auto* sent = std::get_if<router::send_attempt>(&action)) in_flight[next] = sent->attempt;
    next = (next + 1) % in_flight.size();
    if (core.next_deadline() <= now) core.tick(now, actions);
    actions.clear();
  };
  for (int i = 0; i < 100'000; ++i) step();
  for (auto _ : state) step();
}
BENCHMARK(call)->Args({3, 64})->Args({10, 64})->Args({10, 1024})->Args({100, 64});

}  // namespace

BENCHMARK_MAIN();
