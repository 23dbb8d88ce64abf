#include "peak_ewma.hpp"

#include <algorithm>
#include <array>
#include <cmath>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

double decay_factor(duration elapsed, duration decay) {
  return std::exp(-to_seconds(elapsed) / to_seconds(decay));
}

// --- tower and Linkerd2 ---

enum class failure_treatment : std::uint8_t { count_as_responses, count_as_peaks };

class p2c_peak_ewma final : public counting_policy {
 public:
  p2c_peak_ewma(const policy_context& context, std::uint64_t seed, failure_treatment treatment)
      : counting_policy(context, seed),
        failure_treatment_(treatment),
        latency_(context.servers, peak_ewma(initial_latency)) {}

  void on_server_added(server_index server, time_point) override {
    latency_[server] = peak_ewma(initial_latency);
  }

 private:
  static constexpr double initial_latency = .03;  // seconds; Linkerd2's default RTT for a new endpoint
  // The latency in seconds that Linkerd2 records for a failure without a Retry-After header.
  static constexpr double failure_penalty = 5;

  server_index pick(const pick_request& request, time_point now) override {
    const auto [first, second] = pick_two(request.candidates, random_);
    return load(first, now) <= load(second, now) ? first : second;
  }

  double load(server_index server, time_point now) const {
    return latency_[server].value_at(now) * (in_flight(server) + 1);
  }

  void record_result(const attempt_result& result, time_point now) override {
    double sample = to_seconds(now - result.sent_at);
    if (failure_treatment_ == failure_treatment::count_as_peaks && result.status != call_status::success)
      sample = std::max({sample, failure_penalty, latency_[result.server].value_at(now)});
    latency_[result.server].add(sample, now);
  }

  failure_treatment failure_treatment_;
  std::vector<peak_ewma> latency_;
};

// --- brpc ---

class brpc_p2c final : public counting_policy {
 public:
  brpc_p2c(const policy_context& context, std::uint64_t seed, std::size_t choices)
      : counting_policy(context, seed),
        choices_(choices),
        deadline_(to_seconds(context.deadline)),
        servers_(context.servers) {
    sampled_.reserve(choices);
  }

  void on_server_added(server_index server, time_point) override { servers_[server] = {}; }

 private:
  static constexpr double min_latency = 1e-6;  // seconds (MIN_LATENCY_TERM_US in brpc)
  static constexpr double max_penalty = 30;    // seconds (p2c_max_punish_ms in brpc)

  struct server_state {
    double latency = 0;  // seconds, or 0 before the first sample
    time_point updated_at{};
  };

  server_index pick(const pick_request& request, time_point now) override {
    sampled_.clear();
    sample_servers(request.candidates, choices_, random_, sampled_);
    return pick_min(sampled_, random_, [&](server_index server) { return score(server, now); });
  }

  double score(server_index server, time_point now) const {
    const server_state& state = servers_[server];
    const double latency = state.latency * decay_factor(now - state.updated_at, peak_ewma::default_decay);
    return std::max(latency, min_latency) * (in_flight(server) + 1);
  }

  void record_result(const attempt_result& result, time_point now) override {
    server_state& state = servers_[result.server];
    double latency = to_seconds(now - result.sent_at);
    if (result.status != call_status::success)
      latency = std::min(std::max({latency, deadline_, 2 * state.latency}), max_penalty);
    if (state.latency > 0 && latency < state.latency) {
      const double old_weight = decay_factor(now - state.updated_at, peak_ewma::default_decay);
      latency = state.latency * old_weight + latency * (1 - old_weight);
    }
    state = {latency, now};
  }

  std::size_t choices_;
  double deadline_;
  std::vector<server_state> servers_;
  std::vector<server_index> sampled_;
};

// --- Kratos ---

class kratos final : public counting_policy {
 public:
  kratos(const policy_context& context, std::uint64_t seed)
      : counting_policy(context, seed), servers_(context.servers) {}

  void on_server_added(server_index server, time_point) override { servers_[server] = {}; }

 private:
  static constexpr duration decay = 600ms;             // tau in Kratos
  static constexpr duration force_pick_interval = 3s;  // forcePick in Kratos
  // The latency in seconds that is assumed until a server's first response (`penalty` in Kratos).
  static constexpr double default_latency = 10;
  // Seconds that Kratos adds to every latency "to eliminate the latency gap between different zones".
  static constexpr double zone_allowance = .005;

  struct server_state {
    double latency = 0;  // seconds, or 0 before the first sample
    double success_rate = 1;
    time_point updated_at{};
    time_point picked_at{};
    std::vector<time_point> send_times;
    // If most in-flight requests are older than `latency`, this is the mean age of those overdue requests, in
    // seconds. Otherwise it is 0.
    double predicted_latency = 0;
    time_point predicted_at{};
  };

  server_index pick(const pick_request& request, time_point now) override {
    auto [better, worse] = pick_two(request.candidates, random_);
    if (weight(worse, now) > weight(better, now)) std::swap(better, worse);
    if (now - servers_[worse].picked_at > force_pick_interval) better = worse;
    servers_[better].picked_at = now;
    servers_[better].send_times.push_back(now);
    return better;
  }

  double weight(server_index server, time_point now) {
    server_state& state = servers_[server];
    const double pending = in_flight(server) + 1;
    if (state.latency == 0) return state.success_rate / (std::sqrt(default_latency) * pending);
    update_prediction(state, now);
    return state.success_rate /
           (std::sqrt(std::max(state.latency, state.predicted_latency) + zone_allowance) * pending);
  }

  void update_prediction(server_state& state, time_point now) const {
    const auto interval = std::clamp<duration>(from_seconds(state.latency / 5), 5ms, 200ms);
    if (now - state.predicted_at <= interval) return;
    state.predicted_at = now;
    double total_age = 0;
    std::size_t overdue_count = 0;
    for (const auto sent_at : state.send_times) {
      const double age = to_seconds(now - sent_at);
      if (age > state.latency) total_age += age, ++overdue_count;
    }
    state.predicted_latency =
        overdue_count > state.send_times.size() / 2 + 1 ? total_age / static_cast<double>(overdue_count) : 0;
  }

  void record_result(const attempt_result& result, time_point now) override {
    server_state& state = servers_[result.server];
    const auto found = std::find(state.send_times.begin(), state.send_times.end(), result.sent_at);
    if (found != state.send_times.end()) {
      *found = state.send_times.back();
      state.send_times.pop_back();
    }
    const double old_weight = state.latency == 0 ? 0 : decay_factor(now - state.updated_at, decay);
    state.latency = state.latency * old_weight + to_seconds(now - result.sent_at) * (1 - old_weight);
    state.success_rate =
        state.success_rate * old_weight + (result.status == call_status::success ? 1 : 0) * (1 - old_weight);
    state.updated_at = now;
  }

  std::vector<server_state> servers_;
};

}  // namespace

void peak_ewma::add(double sample, time_point now) {
  if (sample >= value_) {
    value_ = sample;
  } else {
    const double old_weight = decay_factor(now - updated_at_, default_decay);
    value_ = value_ * old_weight + sample * (1 - old_weight);
  }
  updated_at_ = now;
}

double peak_ewma::value_at(time_point now) const {
  return value_ * decay_factor(now - updated_at_, default_decay);
}

std::unique_ptr<policy> make_p2c_peak_ewma(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<p2c_peak_ewma>(context, seed, failure_treatment::count_as_responses);
}
std::unique_ptr<policy> make_p2c_peak_ewma_penalised(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<p2c_peak_ewma>(context, seed, failure_treatment::count_as_peaks);
}
std::unique_ptr<policy> make_brpc_p2c(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<brpc_p2c>(context, seed, 2);
}
std::unique_ptr<policy> make_brpc_p2c4(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<brpc_p2c>(context, seed, 4);
}
std::unique_ptr<policy> make_kratos(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<kratos>(context, seed);
}

}  // namespace troupe::simulator
