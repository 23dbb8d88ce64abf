// The overload-control policies that the call-graph simulator compares: Troupe's own, and models of published
// algorithms.
#include <algorithm>
#include <array>
#include <deque>
#include <unordered_map>

#include "admission/request_queue.hpp"
#include "admission_strategy.hpp"
#include "base/did_you_mean.hpp"

namespace troupe::simulator {

namespace {

/// A FIFO queue without load shedding. New requests share the queue with requests that continue after their
/// downstream calls. A new request whose deadline has passed is dropped.
class fifo_strategy : public admission_strategy {
 public:
  bool admit(const replica_request& request, time_point) override {
    waiting_.push_back(request);
    return true;
  }
  bool requeue(const replica_request& request, time_point now) override {
    waiting_.push_back(request);
    waiting_.back().is_resumed = true;
    waiting_.back().arrived = now;
    return true;
  }
  std::optional<replica_request> dequeue(time_point now, std::vector<std::uint32_t>& dropped) override {
    while (!waiting_.empty()) {
      const auto request = waiting_.front();
      waiting_.pop_front();
      on_queue_delay(now - request.arrived, now);
      if (now < request.deadline || request.is_resumed) return request;
      dropped.push_back(request.call_index);
    }
    return std::nullopt;
  }

 protected:
  virtual void on_queue_delay(duration, time_point) {}

 private:
  std::deque<replica_request> waiting_;
};

/// The most recent price (the minimum priority needed for admission) reported by each downstream service.
class callee_prices {
 public:
  void record(service_index service, double price) {
    if (service >= prices_.size()) prices_.resize(service + 1);
    prices_[service] = price;
  }
  double highest(double max_price) const {
    for (const auto price : prices_) max_price = std::max(max_price, price);
    return max_price;
  }

 private:
  std::vector<double> prices_;
};

/// DAGOR, from Zhou et al., "Overload Control for Scaling WeChat Microservices" (SoCC 2018), algorithm 1,
/// with the paper's parameters. Only the user priority is modeled, not the business priority.
class dagor_strategy final : public fifo_strategy {
 public:
  bool admit(const replica_request& request, time_point now) override {
    if (now - window_start_ >= 1s || arrivals_ >= 2000) adjust_level(now);
    const auto level = static_cast<std::size_t>(request.shedding_priority * levels);
    ++arrivals_;
    ++arrivals_by_level_[level];
    if (level < min_level_) return false;
    ++admitted_;
    return fifo_strategy::admit(request, now);
  }
  double price(time_point) override { return static_cast<double>(min_level_) / levels; }

 private:
  static constexpr std::size_t levels = 128;

  void on_queue_delay(duration delay, time_point) override {
    ++delay_count_;
    total_delay_ += delay;
  }
  void adjust_level(time_point now) {
    const bool overloaded = delay_count_ > 0 && total_delay_ / delay_count_ > 20ms;
    const double target_admitted = overloaded ? .95 * admitted_ : admitted_ + .01 * arrivals_;
    double admitted_above = 0;
    min_level_ = levels;
    while (min_level_ > 0 && admitted_above + arrivals_by_level_[min_level_ - 1] <= target_admitted)
      admitted_above += arrivals_by_level_[--min_level_];
    arrivals_by_level_ = {};
    arrivals_ = admitted_ = 0;
    delay_count_ = 0;
    total_delay_ = duration{0};
    window_start_ = now;
  }

  std::array<std::uint32_t, levels> arrivals_by_level_{};
  std::size_t min_level_ = 0;
  std::uint32_t arrivals_ = 0, admitted_ = 0;
  std::int64_t delay_count_ = 0;
  duration total_delay_{0};
  time_point window_start_{};
};

/// Breakwater, from Cho et al. (OSDI 2020). Credits limit the number of requests in flight. Unlike in the
/// paper, a caller does not queue a request while it waits for a credit, because it can try another replica.
class breakwater_strategy final : public fifo_strategy {
 public:
  /// Sets the target queue delay to 8 times the service time `work`, the ratio in the paper (80 us to 10 us).
  explicit breakwater_strategy(duration work) : target_delay_(8 * work) {}

  bool admit(const replica_request& request, time_point now) override {
    if (in_flight_ >= credits_) return false;
    ++in_flight_;
    return fifo_strategy::admit(request, now);
  }
  std::optional<replica_request> dequeue(time_point now, std::vector<std::uint32_t>& dropped) override {
    const auto dropped_before = dropped.size();
    auto request = fifo_strategy::dequeue(now, dropped);
    while (request && !request->is_resumed && now - request->arrived > 2 * target_delay_) {
      dropped.push_back(request->call_index);
      request = fifo_strategy::dequeue(now, dropped);
    }
    in_flight_ -= static_cast<double>(dropped.size() - dropped_before);
    return request;
  }
  void on_complete(const replica_request&, time_point, time_point) override { --in_flight_; }

 private:
  void on_queue_delay(duration delay, time_point now) override {
    if (now - last_updated_ < 1ms) return;
    last_updated_ = now;
    const double excess = to_seconds(delay - target_delay_) / to_seconds(target_delay_);
    credits_ = excess <= 0 ? credits_ + 1 : std::max(1., credits_ * std::max(1 - .02 * excess, .5));
  }

  duration target_delay_;
  double credits_ = 10, in_flight_ = 0;
  time_point last_updated_{};
};

/// Rajomon, from Xing et al. (NSDI 2025). Each request carries a uniformly random number of tokens, and is
/// admitted if they cover the service's price. Every 10 ms, the price changes in proportion to how far the
/// longest queue delay is above or below a threshold. A service charges the maximum of its own price and its
/// callees' prices.
///
/// The step and the threshold are the best of 35 combinations tried on the built-in scenarios. The decaying
/// step size of the published implementation performed worse.
class rajomon_strategy final : public fifo_strategy {
 public:
  explicit rajomon_strategy(duration work) : threshold_(20 * work) {}

  bool admit(const replica_request& request, time_point now) override {
    update_price(now);
    return request.shedding_priority >= price(now) && fifo_strategy::admit(request, now);
  }
  double price(time_point now) override {
    update_price(now);
    return std::min(callees_.highest(own_price_ / max_tokens), .99);
  }
  void on_callee_price(service_index service, double price, time_point) override {
    callees_.record(service, price);
  }

 private:
  static constexpr double max_tokens = 1000;
  static constexpr double price_step = 1. / 10'000;  // price change per microsecond of excess delay

  void on_queue_delay(duration delay, time_point) override { max_delay_ = std::max(max_delay_, delay); }
  void update_price(time_point now) {
    if (now - last_updated_ < 10ms) return;
    last_updated_ = now;
    own_price_ = std::max(0., own_price_ + to_seconds(max_delay_ - threshold_) * 1e6 * price_step);
    max_delay_ = duration{0};
  }

  duration threshold_;
  duration max_delay_{0};
  time_point last_updated_{};
  double own_price_ = 0;
  callee_prices callees_;
};

/// Troupe's own admission control, using the production `admission::request_queue`.
class troupe_strategy final : public admission_strategy {
 public:
  explicit troupe_strategy(const admission::options& options) : queue_(options) {}

  bool admit(const replica_request& request, time_point now) override {
    waiting_[request.call_index] = request;
    queue_.push(as_queued(request), now);
    return true;
  }
  std::optional<replica_request> dequeue(time_point now, std::vector<std::uint32_t>& dropped) override {
    std::vector<admission::request_queue::rejected_request> rejected;
    std::optional<replica_request> started;
    while (!started && !queue_.empty()) {
      const auto visit = queue_.pop(now, rejected);
      if (!visit) break;
      const auto request = waiting_.extract(*visit).mapped();
      if (now < request.deadline)
        started = request;
      else
        dropped.push_back(*visit);
    }
    for (const auto& request : rejected) {
      waiting_.erase(request.id);
      dropped.push_back(request.id);
    }
    return started;
  }
  void on_complete(const replica_request& request, time_point started_at, time_point now) override {
    queue_.record_execution(as_queued(request), started_at, now, now);
  }

 private:
  static admission::queued_request as_queued(const replica_request& request) {
    return {.id = request.call_index,
            .flow = static_cast<admission::flow_id>(request.flow),
            .shedding_priority = static_cast<float>(request.shedding_priority),
            .arrived = request.arrived,
            .chain_age = request.arrived - request.created,
            .deadline = request.deadline};
  }

  admission::request_queue queue_;
  std::unordered_map<std::uint32_t, replica_request> waiting_;  // keyed by `call_index`
};

graph_policy troupe_policy(const char* name, const admission::options& options, bool throttles = true) {
  return {.name = name,
          .make_strategy = [options](const graph_service&,
                                     std::uint64_t) { return std::make_unique<troupe_strategy>(options); },
          .throttles = throttles};
}

}  // namespace

const std::vector<graph_policy>& graph_policies() {
  static const std::vector<graph_policy> policies = {
      troupe_policy("troupe", {}),
      troupe_policy("troupe_no_priority_shedding", {.priority_shedding = false}),
      troupe_policy("troupe_no_fair_queuing", {.fair_queuing = false}),
      troupe_policy("troupe_no_throttle", {}, false),
      {"none", [](const graph_service&, std::uint64_t) { return std::make_unique<fifo_strategy>(); }},
      {"dagor", [](const graph_service&, std::uint64_t) { return std::make_unique<dagor_strategy>(); }, true},
      {"breakwater", [](const graph_service& service,
                        std::uint64_t) { return std::make_unique<breakwater_strategy>(service.work); }},
      {"rajomon",
       [](const graph_service& service, std::uint64_t) {
         return std::make_unique<rajomon_strategy>(service.work);
       },
       true},
      {.name = "topfull",
       .make_strategy = [](const graph_service&, std::uint64_t) { return std::make_unique<fifo_strategy>(); },
       .limits_entries = true},
  };
  return policies;
}

result<const graph_policy*> find_graph_policy(const std::string& name) {
  std::vector<std::string_view> names;
  for (const auto& candidate : graph_policies()) {
    if (candidate.name == name) return &candidate;
    names.emplace_back(candidate.name);
  }
  return error{code::not_found, "unknown policy '" + name + "'" + did_you_mean(name, names)};
}

}  // namespace troupe::simulator
