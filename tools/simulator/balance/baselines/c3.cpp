#include "c3.hpp"

#include <algorithm>
#include <cmath>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

// The weight of a new sample in the moving averages of server feedback (alpha in absim, the C3 authors'
// simulator).
constexpr double feedback_weight = .9;
constexpr double c3_beta = .2;               // factor applied to the rate on a decrease
constexpr double c3_gamma = 4e-6;            // scale of the cubic curve, in requests per window per ms^3
constexpr double max_rate_increase = 10;     // largest single rate increase (smax in the paper)
constexpr double mean_service_weight = .01;  // EWMA weight for the default service time (not part of C3)
constexpr duration rate_window = 20ms;       // rates are in requests per window (delta in the paper)
constexpr double receive_rate_weight = .1;   // weight of the latest window in the receive rate (from absim)
constexpr double hysteresis_windows = 2;  // windows to wait after an increase before decreasing (section 3.2)
// Requests per `rate_window`. Also the token bucket's size (maxTokens in absim, the C3 authors' simulator).
constexpr double c3_initial_rate = 10;
constexpr double c3_min_rate = .01;  // requests per window (from absim)

/// A token bucket whose fill rate adapts to the rate at which responses arrive from the replica.
class rate_control {
 public:
  /// Returns the number of available tokens. Sending a request takes one.
  double tokens(time_point now) const {
    return std::min(c3_initial_rate, tokens_ + rate_ * to_windows(now - last_sent_at_));
  }
  duration time_until_token(time_point now) const {
    return from_seconds((1 - tokens(now)) / rate_ * to_seconds(rate_window)) + duration{1};
  }
  void take_token(time_point now) {
    tokens_ = tokens(now) - 1;
    last_sent_at_ = now;
  }

  void on_response(time_point now) {
    advance_window(now);
    ++responses_in_window_;
    if (rate_ < receive_rate_) {
      increased_at_ = now;
      rate_ = std::min(c3_cubic_rate(now - decreased_at_, rate_before_decrease_), rate_ + max_rate_increase);
      rate_ = std::max(rate_, c3_min_rate);
    } else if (receive_rate_ > 0 && rate_ > receive_rate_ &&
               to_windows(now - increased_at_) > hysteresis_windows) {
      rate_before_decrease_ = rate_;
      rate_ = std::max(rate_ * c3_beta, c3_min_rate);
      decreased_at_ = now;
    }
  }

 private:
  static double to_windows(duration elapsed) { return to_seconds(elapsed) / to_seconds(rate_window); }

  void advance_window(time_point now) {
    const auto elapsed_windows = static_cast<std::int64_t>(to_windows(now - window_start_));
    if (elapsed_windows <= 0) return;
    receive_rate_ += receive_rate_weight * (responses_in_window_ - receive_rate_);
    receive_rate_ *= std::pow(1 - receive_rate_weight, static_cast<double>(elapsed_windows - 1));
    responses_in_window_ = 0;
    window_start_ += elapsed_windows * rate_window;
  }

  double rate_ = c3_initial_rate, tokens_ = c3_initial_rate;
  time_point last_sent_at_{}, increased_at_{}, decreased_at_{};
  double rate_before_decrease_ = c3_initial_rate;
  double receive_rate_ = 0, responses_in_window_ = 0;
  time_point window_start_{};
};

struct c3_server {
  c3_feedback feedback;
  bool has_feedback = false;
  rate_control limiter;
};

enum class c3_rates : bool { unlimited, controlled };

class c3 final : public counting_policy {
 public:
  c3(const policy_context& context, std::uint64_t seed, c3_rates rates)
      : counting_policy(context, seed), rates_(rates), clients_(context.routers), servers_(context.servers) {}

  time_point held_until() const override { return held_until_; }
  void on_server_added(server_index server, time_point) override { servers_[server] = {}; }

 private:
  /// The tokens needed to send a request. It is slightly less than 1, so that rounding errors cannot block a
  /// request forever.
  static constexpr double min_tokens = 1 - 1e-6;

  // Picks the server with the lowest score among those whose rate limiter has a token. This is equivalent to
  // the C3 paper's algorithm, which sorts by score and takes the first server with a token.
  std::optional<server_index> pick(const pick_request& request, time_point now) override {
    if (rates_ == c3_rates::unlimited)
      return pick_min(request.candidates, random_, [&](server_index server) { return score(server); });
    const auto best = pick_min(request.candidates, random_, [&](server_index server) {
      return servers_[server].limiter.tokens(now) < min_tokens ? std::numeric_limits<double>::infinity()
                                                               : score(server);
    });
    if (servers_[best].limiter.tokens(now) >= min_tokens) {
      servers_[best].limiter.take_token(now);
      return best;
    }
    held_until_ = never;
    for (const auto server : request.candidates)
      held_until_ = std::min(held_until_, now + servers_[server].limiter.time_until_token(now));
    return std::nullopt;
  }

  double score(server_index server) const {
    const c3_server& state = servers_[server];
    if (state.has_feedback) return c3_score(state.feedback, in_flight(server), clients_);
    // This server has not responded yet. The C3 authors' simulator would score it as 0 and send it all
    // traffic until its first response. Assume the average service time instead.
    return c3_score({.service_time = mean_service_time_}, in_flight(server), clients_);
  }

  void record_result(const attempt_result& result, time_point now) override {
    if (result.load == nullptr) return;
    c3_server& state = servers_[result.server];
    const double queue = result.load->in_flight > 0 ? result.load->in_flight - 1. : 0.;
    const double service = to_seconds(result.load->service_time);
    const double network = to_seconds(now - result.sent_at) - service;
    const double weight = state.has_feedback ? feedback_weight : 1;
    state.has_feedback = true;
    mean_service_time_ += mean_service_weight * (service - mean_service_time_);
    state.feedback.queue_length += weight * (queue - state.feedback.queue_length);
    state.feedback.service_time += weight * (service - state.feedback.service_time);
    state.feedback.network_time += weight * (network - state.feedback.network_time);
    state.limiter.on_response(now);
  }

  c3_rates rates_;
  double clients_;
  // Moving average of the service times of all servers, in seconds, assumed for a server that has not
  // responded yet. The initial value is arbitrary, because it applies to every server equally.
  double mean_service_time_ = .001;
  std::vector<c3_server> servers_;
  time_point held_until_ = never;
};

}  // namespace

double c3_score(const c3_feedback& feedback, double in_flight, double clients) {
  const double queue = 1 + in_flight * clients + feedback.queue_length;
  return feedback.network_time + queue * queue * queue * feedback.service_time;
}

double c3_cubic_rate(duration elapsed, double rate_before_decrease) {
  // Milliseconds until the curve returns to the rate before the decrease.
  const double plateau = std::cbrt(rate_before_decrease * c3_beta / c3_gamma);
  const double past_plateau = to_millis(elapsed) - plateau;
  return c3_gamma * past_plateau * past_plateau * past_plateau + rate_before_decrease;
}

std::unique_ptr<policy> make_c3(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<c3>(context, seed, c3_rates::controlled);
}
std::unique_ptr<policy> make_c3_ranking(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<c3>(context, seed, c3_rates::unlimited);
}

}  // namespace troupe::simulator
