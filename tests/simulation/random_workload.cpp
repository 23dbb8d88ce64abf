#include "random_workload.hpp"

#include <algorithm>
#include <cmath>
#include <numeric>
#include <queue>
#include <sstream>
#include <vector>

#include <troupe/random.hpp>

namespace troupe::simulator::test {

namespace {

enum class pattern : std::uint8_t { poisson, bursts, closed_loop };
enum class work_distribution : std::uint8_t { constant, exponential, heavy_tail, sometimes_awaits };

/// A flow is a series of calls that share a client, arrival pattern, work distribution and timeout.
struct flow {
  pattern arrivals = pattern::poisson;
  work_distribution distribution = work_distribution::constant;
  double mean_work = 0;  // seconds
  std::uint32_t router = 0;
  std::uint32_t method = 0;
  rpc::criticality criticality = rpc::criticality::normal;
  duration max_fifo_latency{0};
};

struct call {
  scripted_request request;  // its `follow_up` field is an index into `calls_`
  std::size_t flow = 0;
  bool is_follow_up = false;
};

class generator {
 public:
  explicit generator(std::uint64_t seed) : random_(mix(seed)) {}

  random_workload make() {
    auto& scenario = result_.scenario;
    scenario.servers.count = 1 + random_.below(10);
    scenario.servers.workers = 1;
    scenario.routers = 1 + random_.below(4);
    const double base_work = log_uniform(1e-4, 2);
    description_ << scenario.servers.count << " replicas, " << scenario.routers << " routers";
    if (one_in(3)) add_overload(base_work);

    // Add one to three series of calls (flows) that run concurrently for `length` seconds and together use up
    // to 95% of the capacity.
    const double load = random_.between(0.05, 0.95);
    const double length = log_uniform(50, 1000) * base_work / scenario.servers.count / load;
    const auto flow_count = 1 + random_.below(3);
    for (std::uint32_t i = 0; i < flow_count; ++i) add_flow(base_work, load / flow_count, length);
    if (one_in(4)) insert_idle_gap(length);
    if (one_in(4)) make_first_call_slow();

    run_fifo_reference();
    assign_timeouts();
    fill_scenario(base_work);
    result_.description = description_.str();
    return std::move(result_);
  }

 private:
  bool one_in(std::uint32_t n) { return random_.below(n) == 0; }
  double log_uniform(double low, double high) { return low * std::pow(high / low, random_.uniform()); }

  /// Adds a period of overload that ends two seconds before the workload starts.
  void add_overload(double base_work) {
    auto& scenario = result_.scenario;
    const double work = std::clamp(base_work * log_uniform(0.1, 10), 1e-4, 2.0);
    const double load = log_uniform(1.5, 10);
    const auto timeout = from_seconds(work * log_uniform(2, 30));
    duration time{0};
    for (int i = 0; i < 600; ++i) {
      time += from_seconds(random_.exponential(work / load / scenario.servers.count));
      scenario.arrivals.scripted.push_back({.arrival_time = time,
                                            .work = work,
                                            .router = random_.below(scenario.routers),
                                            .timeout = timeout});
    }
    start_ = time + timeout + from_seconds(work) + 2s;
    description_ << "; first " << load << "x overload of " << work << " s calls";
  }

  void add_flow(double base_work, double load, double length) {
    auto& added = flows_.emplace_back();
    added.arrivals = static_cast<pattern>(random_.below(3));
    added.distribution = static_cast<work_distribution>(random_.below(4));
    added.mean_work = std::clamp(base_work * log_uniform(0.3, 10), 1e-4, 2.0);
    added.router = random_.below(result_.scenario.routers);
    added.method = random_.below(2);
    if (one_in(3)) added.criticality = static_cast<rpc::criticality>(random_.below(3));
    const auto count =
        1 + static_cast<std::uint32_t>(load * length * result_.scenario.servers.count / added.mean_work);
    const auto group_size = std::min(count, static_cast<std::uint32_t>(log_uniform(2, 500)));

    double time = 0;
    for (std::uint32_t i = 0; i < count; ++i) {
      const bool is_follow_up = added.arrivals == pattern::closed_loop && i >= group_size;
      if (is_follow_up)
        calls_[calls_.size() - group_size].request.follow_up = static_cast<std::uint32_t>(calls_.size());
      if (added.arrivals == pattern::poisson) time += random_.exponential(length / count);
      if (added.arrivals == pattern::bursts && i % group_size == 0) time = length * i / count;
      calls_.push_back({draw_request(added, time), flows_.size() - 1, is_follow_up});
    }
    constexpr const char* patterns[] = {"Poisson", "bursts", "closed loop"};
    constexpr const char* distributions[] = {"constant", "exponential", "heavy tail", "sometimes awaits"};
    description_ << "; " << count << " calls, " << patterns[static_cast<int>(added.arrivals)] << " ("
                 << group_size << "), " << distributions[static_cast<int>(added.distribution)] << " "
                 << added.mean_work << " s";
  }

  scripted_request draw_request(const flow& source, double time) {
    scripted_request request{.arrival_time = from_seconds(time),
                             .work = source.mean_work,
                             .method = source.method,
                             .router = source.router,
                             .criticality = source.criticality};
    if (source.distribution == work_distribution::exponential) request.work *= random_.exponential(1);
    // Scale the work by a sample from a Pareto distribution with shape 1.5 and mean 1.
    if (source.distribution == work_distribution::heavy_tail)
      request.work /= 3 * std::pow(1 - random_.uniform(), 1 / 1.5);
    if (source.distribution == work_distribution::sometimes_awaits && one_in(2))
      request.await_time = from_seconds(40 * source.mean_work);
    request.work = std::max(request.work, 1e-6);
    return request;
  }

  void insert_idle_gap(double length) {
    const auto gap_start = from_seconds(length * random_.uniform());
    const auto gap = from_seconds(log_uniform(1, 30));
    for (auto& generated_call : calls_)
      if (generated_call.request.arrival_time > gap_start) generated_call.request.arrival_time += gap;
    description_ << "; idle gap";
  }

  void make_first_call_slow() {
    calls_.front().request.work *= 50;
    description_ << "; cold start";
  }

  /// Simulates FIFO servers that reject nothing, and records the highest latency of each series of calls
  /// (flow). Each flow uses round robin over its own random order of the servers.
  void run_fifo_reference() {
    const auto& scenario = result_.scenario;
    using arrival = std::pair<duration, std::size_t>;
    std::priority_queue<arrival, std::vector<arrival>, std::greater<>> arrivals;
    for (std::size_t i = 0; i < calls_.size(); ++i)
      if (!calls_[i].is_follow_up) arrivals.emplace(calls_[i].request.arrival_time, i);
    std::vector<duration> free_at(scenario.servers.count);
    std::vector<std::vector<std::size_t>> orders(flows_.size(), std::vector<std::size_t>(free_at.size()));
    for (auto& order : orders) {
      std::iota(order.begin(), order.end(), 0);
      for (auto i = static_cast<std::uint32_t>(order.size()); i > 1; --i)
        std::swap(order[i - 1], order[random_.below(i)]);
    }
    while (!arrivals.empty()) {
      const auto send_time = arrivals.top().first;
      const auto& next = calls_[arrivals.top().second];
      arrivals.pop();
      auto& order = orders[next.flow];
      std::rotate(order.begin(), order.begin() + 1, order.end());
      auto& server_free_at = free_at[order.front()];
      server_free_at = std::max(server_free_at, send_time) + from_seconds(next.request.work);
      const auto response_time = server_free_at + next.request.await_time + scenario.network.round_trip;
      auto& max_latency = flows_[next.flow].max_fifo_latency;
      max_latency = std::max(max_latency, response_time - send_time);
      if (next.request.follow_up) arrivals.emplace(response_time, *next.request.follow_up);
    }
  }

  /// Assigns a random timeout to each series of calls (flow). The timeout is 2 to 20 times the highest
  /// latency that those calls would have on servers that run requests in FIFO order.
  void assign_timeouts() {
    std::vector<duration> timeouts;
    for (const auto& source : flows_) {
      const double factor = log_uniform(1, 10);
      timeouts.push_back(from_seconds(to_seconds(source.max_fifo_latency) * 2 * factor));
      description_ << "; timeout " << format_duration(timeouts.back()) << " (x" << factor << ")";
    }
    for (auto& generated_call : calls_) generated_call.request.timeout = timeouts[generated_call.flow];
  }

  void fill_scenario(double base_work) {
    auto& scenario = result_.scenario;
    auto& scripted = scenario.arrivals.scripted;
    for (const auto& generated_call : calls_) {
      scenario.arrivals.follow_ups.push_back(generated_call.request);
      if (generated_call.is_follow_up) continue;
      scripted.push_back(generated_call.request);
      scripted.back().arrival_time += start_;
    }
    std::stable_sort(scripted.begin(), scripted.end(),
                     [](const auto& a, const auto& b) { return a.arrival_time < b.arrival_time; });
    scenario.work.mean = from_seconds(base_work);
    scenario.warm_up = duration::zero();
    scenario.run_duration = scripted.back().arrival_time + 1ms;
    scenario.tick = 1h;
    scenario.calls = one_in(2) ? calls::idempotent : calls::non_idempotent;
    scenario.windows.push_back({"judged", start_ - 1s, 1000h});
    description_ << (scenario.calls == calls::idempotent ? "; idempotent" : "; non-idempotent");
  }

  random_source random_;
  random_workload result_;
  std::ostringstream description_;
  std::vector<flow> flows_;
  std::vector<call> calls_;
  duration start_{0};
};

}  // namespace

random_workload make_random_workload(std::uint64_t seed) { return generator(seed).make(); }

}  // namespace troupe::simulator::test
