#include "lalb.hpp"

#include <algorithm>
#include <array>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

constexpr std::size_t lalb_window = 128;  // RECV_QUEUE_SIZE in brpc
constexpr double lalb_min_rate = 1;       // requests/s (DEFAULT_QPS in brpc)
// Weight of the first server, equivalent to 1 request/s at a latency of 1 us (WEIGHT_SCALE in brpc).
constexpr double lalb_initial_weight = 1e6;
constexpr double lalb_min_weight = 1;  // brpc's min_weight of 1000, rescaled from its WEIGHT_SCALE of 1e9
// A server's weight drops once the mean age of its in-flight requests reaches this multiple of its mean
// latency (punish_inflight_ratio in brpc).
constexpr double in_flight_penalty_ratio = 1.5;

/// Sliding window over a server's latest responses. Latencies are stored as prefix sums, so the sum over the
/// window takes one subtraction.
class response_window {
 public:
  void add(double latency, time_point end) {
    const double sum = size_ == 0 ? 0 : newest().latency_sum;
    if (size_ == lalb_window) oldest_ = (oldest_ + 1) % lalb_window, --size_;
    entries_[(oldest_ + size_++) % lalb_window] = {sum + latency, end};
  }
  /// Records an error by adding `latency` to the latest response. The error thus raises the mean latency
  /// without counting toward throughput.
  void add_penalty(double latency, time_point end) {
    newest().latency_sum += latency;
    newest().end = end;
  }
  bool empty() const { return size_ == 0; }
  double span_seconds() const { return to_seconds(newest().end - oldest().end); }
  double interval_count() const { return static_cast<double>(size_ - 1); }
  double window_latency() const { return newest().latency_sum - oldest().latency_sum; }
  double cumulative_latency() const { return newest().latency_sum; }

 private:
  struct entry {
    double latency_sum = 0;
    time_point end{};
  };
  entry& newest() { return entries_[(oldest_ + size_ - 1) % lalb_window]; }
  const entry& newest() const { return entries_[(oldest_ + size_ - 1) % lalb_window]; }
  const entry& oldest() const { return entries_[oldest_]; }

  std::array<entry, lalb_window> entries_{};
  std::size_t oldest_ = 0, size_ = 0;
};

struct lalb_server {
  double base_weight = 0;     // computed from completed requests only
  double weight = 0;          // `base_weight` reduced by the in-flight penalty
  double latency = 0;         // mean in seconds, or 0 if unknown
  double start_time_sum = 0;  // sum of the start times of the requests in flight, in seconds
  double in_flight = 0;
  response_window responses;
};

class lalb final : public policy {
 public:
  lalb(const policy_context& context, std::uint64_t seed)
      : random_(seed), deadline_(to_seconds(context.deadline)), servers_(context.servers) {}

  std::optional<server_index> choose(const pick_request& request, time_point now) override {
    server_index drawn = request.candidates.front();
    for (std::size_t attempt = 0; attempt < request.candidates.size(); ++attempt) {
      double offset = 0;
      drawn = draw(request.candidates, offset);
      lalb_server& state = servers_[drawn];
      update_weight(state, now);
      // `offset` is where the random draw fell within this server's weight. If `update_weight` has just
      // lowered the weight below that point, draw again.
      if (state.weight >= offset) break;
    }
    servers_[drawn].start_time_sum += seconds(now);
    ++servers_[drawn].in_flight;
    return drawn;
  }

  void on_attempt_finished(const attempt_result& result, time_point now) override {
    lalb_server& state = servers_[result.server];
    state.start_time_sum -= seconds(result.sent_at);
    if (--state.in_flight == 0) state.start_time_sum = 0;  // discard accumulated rounding error
    const double latency = to_seconds(now - result.sent_at);
    if (result.status == call_status::success) {
      state.responses.add(latency, now);
    } else if (state.responses.empty()) {
      state.responses.add(std::max(latency, deadline_), now);
    } else {
      // Like brpc, penalize a failed request that is not retried with its full timeout.
      state.responses.add_penalty(deadline_, now);
    }
    update_base_weight(state);
    update_weight(state, now);
  }

  /// A new server starts with the mean weight of the existing servers.
  void on_server_added(server_index server, time_point) override {
    double sum = 0, count = 0;
    for (const auto& other : servers_)
      if (other.base_weight > 0) sum += other.weight, ++count;
    lalb_server& state = servers_[server];
    state.base_weight = state.weight = count == 0 ? lalb_initial_weight : sum / count;
    state.latency = 0;
    state.responses = {};
  }
  void on_server_removed(server_index server, time_point) override {
    servers_[server].base_weight = servers_[server].weight = 0;
  }

 private:
  static double seconds(time_point time) { return to_seconds(time.time_since_epoch()); }

  server_index draw(std::span<const server_index> candidates, double& offset) {
    double total_weight = 0;
    for (const auto server : candidates) total_weight += servers_[server].weight;
    offset = random_.between(0, total_weight);
    for (const auto server : candidates) {
      if (offset < servers_[server].weight) return server;
      offset -= servers_[server].weight;
    }
    return candidates.back();
  }

  static void update_base_weight(lalb_server& state) {
    // Throughput is measured from the end of the oldest response, so a single response gives no rate.
    double rate = lalb_min_rate;
    if (state.responses.interval_count() == 0) {
      state.latency = state.responses.cumulative_latency();
    } else {
      state.latency = state.responses.window_latency() / state.responses.interval_count();
      if (state.responses.span_seconds() > 0)
        rate = std::max(rate, state.responses.interval_count() / state.responses.span_seconds());
    }
    if (state.latency > 0) state.base_weight = rate / state.latency;
  }

  static void update_weight(lalb_server& state, time_point now) {
    double weight = state.base_weight;
    if (state.in_flight > 0 && state.latency > 0) {
      const double age = seconds(now) - state.start_time_sum / state.in_flight;
      if (age >= in_flight_penalty_ratio * state.latency) weight *= state.latency / age;
    }
    state.weight = std::max(weight, lalb_min_weight);
  }

  random_source random_;
  double deadline_;
  std::vector<lalb_server> servers_;
};

}  // namespace

std::unique_ptr<policy> make_lalb(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<lalb>(context, seed);
}

}  // namespace troupe::simulator
