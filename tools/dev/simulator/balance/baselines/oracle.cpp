#include "oracle.hpp"

#include <algorithm>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

class rif_oracle final : public policy {
 public:
  rif_oracle(const policy_context& context, std::uint64_t seed) : truth_(*context.oracle), random_(seed) {}

  server_index choose(const pick_request& request, time_point) override {
    return pick_min(request.candidates, random_, [&](server_index server) {
      return truth_.in_flight(server) / std::max(1e-9, truth_.workers(server));
    });
  }
  void on_attempt_finished(const attempt_result&, time_point) override {}

 private:
  const ground_truth& truth_;
  random_source random_;
};

class oracle final : public policy {
 public:
  oracle(const policy_context& context, std::uint64_t seed) : truth_(*context.oracle), random_(seed) {}

  server_index choose(const pick_request& request, time_point) override {
    return pick_min(request.candidates, random_,
                    [&](server_index server) { return expected_latency(server); });
  }
  void on_attempt_finished(const attempt_result&, time_point) override {}

 private:
  double expected_latency(server_index server) const {
    // Avoid dividing by zero, so that the least loaded server still wins if all servers are stalled.
    constexpr double epsilon = 1e-9;
    const double speed = std::max(epsilon, truth_.speed(server));
    const double workers = std::max(epsilon, truth_.workers(server));
    const double queueing_factor = std::max(1., (truth_.in_flight(server) + 1) / workers);
    return to_seconds(truth_.mean_work()) / speed * queueing_factor +
           to_seconds(truth_.round_trip_time(server));
  }

  const ground_truth& truth_;
  random_source random_;
};

}  // namespace

std::unique_ptr<policy> make_rif_oracle(const policy_context& context, std::uint64_t seed) {
  TROUPE_INVARIANT(context.oracle != nullptr);
  return std::make_unique<rif_oracle>(context, seed);
}

std::unique_ptr<policy> make_oracle(const policy_context& context, std::uint64_t seed) {
  TROUPE_INVARIANT(context.oracle != nullptr);
  return std::make_unique<oracle>(context, seed);
}

}  // namespace troupe::simulator
