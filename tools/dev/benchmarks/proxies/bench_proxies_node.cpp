// Troupe's side of the comparison with HAProxy and nginx: a replica, or with --calls, the callers.
// bench_proxies.py starts it.
#include <atomic>
#include <cmath>
#include <fstream>
#include <iostream>
#include <load/generator.hpp>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include <troupe/troupe.hpp>

#include "balancing/policy_kind.hpp"
#include "base/os/thread_pool.hpp"
#include "proxies.troupe.hpp"

namespace {

using namespace troupe;
using micros_list = std::vector<std::int32_t>;

struct settings {
  std::string style = "blocking";
  std::uint32_t index = 0, slots = 1;
  std::uint32_t cold_factor = 1, cold_calls = 0;
  std::shared_ptr<std::atomic<std::uint32_t>> served = std::make_shared<std::atomic<std::uint32_t>>();
  std::string calls;
  std::uint32_t replicas = 1, initial_replicas = 1, callers = 1, timeout_millis = 1000;
};

void occupy_thread(std::int32_t micros) { std::this_thread::sleep_for(std::chrono::microseconds(micros)); }

class worker_service final : public proxies::WorkerService {
 public:
  explicit worker_service(settings config)
      : config_(std::move(config)), slots_(config_.slots), server_({.max_threads = config_.slots}) {}

  task<> get(context& ctx, micros_list micros) override { return work(ctx, micros.at(config_.index)); }
  task<> post(context& ctx, micros_list micros) override { return work(ctx, micros.at(config_.index)); }

 private:
  task<> work(context& ctx, std::int32_t micros) {
    if (micros < 0) co_return ctx.fail(code::unavailable, "this replica is broken");
    if (const std::uint32_t served = (*config_.served)++; served < config_.cold_calls) {
      const double coldness = std::pow(1 - 1. * served / config_.cold_calls, 4);
      micros = static_cast<std::int32_t>(micros * std::lerp(1., config_.cold_factor, coldness));
    }
    if (config_.style == "blocking") {
      occupy_thread(micros);
    } else if (config_.style == "semaphore") {
      const auto slot = co_await slots_.acquire();
      co_await on_thread(occupy_thread, micros);
    } else if (config_.style == "on_pool") {
      co_await on_pool(occupy_thread, micros);
    } else {
      const oneshot<bool> done;
      (void)server_.submit([done, micros] { occupy_thread(micros), done.set(true); });
      co_await done;
    }
  }

  settings config_;
  async_semaphore slots_;
  os::thread_pool server_;  // stands in for an external server, whose queue Troupe cannot see
};

struct planned_call {
  double due_seconds = 0;
  std::size_t caller = 0;
  std::string method;
  micros_list micros;
  double latency_seconds = -1;  // negative if the call failed
};

/// Makes the calls in the file `config.calls`, and prints the latency of each.
void make_calls(const settings& config, const std::string& address, balancing::policy_kind policy) {
  std::vector<planned_call> calls;
  std::ifstream file(config.calls);
  for (planned_call call{.micros = micros_list(config.replicas)};
       file >> call.due_seconds >> call.caller >> call.method; calls.push_back(call))
    for (auto& micros : call.micros) file >> micros;

  node_options options{.pool_threads = 1, .log = {.level = "error"}};
  options.routing.policy = policy;
  std::vector<node> callers;
  while (callers.size() < config.callers) callers.push_back(connect(address, options));
  for (const auto& caller : callers)
    while (caller.members().size() < config.initial_replicas) std::this_thread::sleep_for(50ms);

  const auto start = steady_now() + 1s;
  const auto due = [&](std::uint64_t number) {
    return from_seconds((number < calls.size() ? calls[number] : calls.back()).due_seconds);
  };
  const auto send = [&](std::uint64_t number, const load::completion& done) {
    auto& call = calls[number];
    const auto record = [&call, done, sent = start + due(number)](auto reply) {
      if (reply) call.latency_seconds = to_seconds(steady_now() - sent);
      done(reply);
    };
    const auto worker = callers[call.caller].client<proxies::Worker>();
    const std::chrono::milliseconds timeout(config.timeout_millis);
    if (call.method == "GET")
      worker.get(call.micros).timeout(timeout).then(record);
    else
      worker.post(call.micros).timeout(timeout).then(record);
  };
  load::generator({.scheduled_time = due, .max_in_flight = load::unlimited, .max_calls = calls.size()}, send,
                  start)
      .wait();
  for (const auto& call : calls) std::cout << call.latency_seconds << '\n';
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 9 && std::string(argv[1]) == "--calls") {
    const auto number = [&](int position) { return static_cast<std::uint32_t>(std::stoul(argv[position])); };
    make_calls({.calls = argv[2],
                .replicas = number(3),
                .initial_replicas = number(8),
                .callers = number(4),
                .timeout_millis = number(5)},
               argv[6], balancing::parse_policy_kind(argv[7]).value());
    return 0;
  }
  settings config;
  program_options program("A replica for the comparison with HAProxy and nginx.");
  program.add("style", config.style, "How handlers wait: blocking, semaphore, on_pool or external.")
      .add("index", config.index, "The replica's index.")
      .add("slots", config.slots, "The number of calls that the replica can work on at once.")
      .add("cold_factor", config.cold_factor, "How many times slower the replica is at first.")
      .add("cold_calls", config.cold_calls, "The number of calls that it needs to reach its full speed.");
  return run(argc, argv, program, {.log = {.level = "error"}}, [&](node& host) {
    service_config hosting;
    if (config.style == "blocking") hosting = {.runs_on = placement::thread, .instances = config.slots};
    if (config.style == "external") hosting.max_concurrency = config.slots;
    host.host<worker_service>(hosting, config);
  });
}
