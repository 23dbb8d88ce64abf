#include "weighted_round_robin.hpp"

#include <algorithm>
#include <cmath>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

// The defaults of gRPC's weighted round robin policy (gRFC A58).
constexpr duration blackout_period = 10s;
constexpr duration weight_expiration_period = 3min;
constexpr duration weight_update_period = 1s;
constexpr double error_utilization_penalty = 1;
constexpr duration load_averaging_window = 1s;  // smooths load reports; not part of gRFC A58

struct weighted_server {
  double busy_workers = 0, service_time = 0;  // moving averages; the service time is in seconds
  double error_rate = 0;
  double weight = 0;
  time_point reporting_since = never;  // `never` if there is no report yet or the weight has expired
  time_point reported_at{};
  double share = 1;     // normalized weight in the current schedule; always positive
  double deadline = 0;  // virtual time at which the scheduler next picks this server
};

class weighted_round_robin final : public policy {
 public:
  weighted_round_robin(const policy_context& context, std::uint64_t seed)
      : random_(seed), workers_(context.workers), servers_(context.servers) {}

  std::optional<server_index> choose(const pick_request& request, time_point now) override {
    if (now >= rebuilt_at_ + weight_update_period || rebuilt_at_ == time_point{}) rebuild_schedule(now);
    const auto chosen =
        pick_min(request.candidates, random_, [&](server_index server) { return servers_[server].deadline; });
    weighted_server& state = servers_[chosen];
    virtual_time_ = std::max(virtual_time_, state.deadline);
    state.deadline += 1 / state.share;
    return chosen;
  }

  void on_attempt_finished(const attempt_result& result, time_point now) override {
    weighted_server& state = servers_[result.server];
    if (result.load == nullptr) return;
    const auto& load = *result.load;
    const double elapsed_windows = to_seconds(now - state.reported_at) / to_seconds(load_averaging_window);
    const double sample_weight = state.reporting_since == never ? 1 : 1 - std::exp(-elapsed_windows);
    const auto smooth = [&](double& value, double sample) { value += sample_weight * (sample - value); };
    const double workers = load.workers > 0 ? load.workers : workers_;
    smooth(state.busy_workers, std::min<double>(load.in_flight, workers));
    smooth(state.service_time, to_seconds(load.service_time));
    smooth(state.error_rate, result.status == call_status::success ? 0 : 1);
    const double qps = state.service_time > 0 ? state.busy_workers / state.service_time : 0;
    state.weight = grpc_weight(qps, state.busy_workers / workers, state.error_rate);
    if (state.weight <= 0) return;  // gRFC A58 ignores reports without qps or utilization
    if (state.reporting_since == never) state.reporting_since = now;
    state.reported_at = now;
  }

  void on_server_added(server_index server, time_point) override {
    servers_[server] = {};
    servers_[server].deadline = virtual_time_;
  }

 private:
  double usable_weight(weighted_server& state, time_point now) const {
    if (state.reporting_since == never) return 0;
    if (now - state.reported_at >= weight_expiration_period) return state.reporting_since = never, 0;
    return now - state.reporting_since < blackout_period ? 0 : state.weight;
  }

  // Rebuilds the earliest-deadline-first schedule. Each server starts at a random offset within its period,
  // so that routers do not pick servers in lockstep.
  void rebuild_schedule(time_point now) {
    rebuilt_at_ = now;
    double sum = 0;
    std::size_t weighted_count = 0;
    for (auto& state : servers_) {
      state.share = usable_weight(state, now);
      sum += state.share;
      if (state.share > 0) ++weighted_count;
    }
    const bool is_unweighted = weighted_count < 2;
    const double mean = is_unweighted ? 1 : sum / static_cast<double>(weighted_count);
    for (auto& state : servers_) {
      state.share = is_unweighted || state.share <= 0 ? 1 : state.share / mean;
      if (!is_unweighted || !is_unweighted_) state.deadline = virtual_time_ + random_.uniform() / state.share;
    }
    is_unweighted_ = is_unweighted;
  }

  random_source random_;
  double workers_;
  std::vector<weighted_server> servers_;
  double virtual_time_ = 0;
  // True if the schedule is plain round robin, which keeps its position across rebuilds.
  bool is_unweighted_ = false;
  time_point rebuilt_at_{};
};

}  // namespace

double grpc_weight(double qps, double utilization, double error_rate) {
  if (qps <= 0 || utilization <= 0) return 0;
  return qps / (utilization + error_rate * error_utilization_penalty);
}

std::unique_ptr<policy> make_weighted_round_robin(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<weighted_round_robin>(context, seed);
}

}  // namespace troupe::simulator
