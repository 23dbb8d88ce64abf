// Rules of overload control, each as it was published, beside what this framework does.
#include <algorithm>
#include <array>
#include <deque>
#include <unordered_map>

#include "admission/request_queue.hpp"
#include "admission_strategy.hpp"
#include "base/did_you_mean.hpp"

namespace troupe::simulator {

namespace {

/// First come, first served, whether a request begins or goes on. Who is past his deadline is not begun.
class plain_strategy : public admission_strategy {
 public:
  bool lets_in(const ticket& what, time_point) override {
    waiting_.push_back(what);
    return true;
  }
  bool queues_again(const ticket& what, time_point now) override {
    waiting_.push_back(what);
    waiting_.back().has_begun = true;
    waiting_.back().arrived = now;
    return true;
  }
  std::optional<ticket> next(time_point now, std::vector<std::uint32_t>& turned_away) override {
    while (!waiting_.empty()) {
      const auto first = waiting_.front();
      waiting_.pop_front();
      waited(now - first.arrived, now);
      if (now < first.deadline || first.has_begun) return first;
      turned_away.push_back(first.visit);
    }
    return std::nullopt;
  }

 protected:
  virtual void waited(duration, time_point) {}

 private:
  std::deque<ticket> waiting_;
};

/// What the services ask that this one asks.
class callees_prices {
 public:
  void hear(service_index of, double price) {
    if (of >= all_.size()) all_.resize(of + 1);
    all_[of] = price;
  }
  double highest(double own) const {
    for (const auto each : all_) own = std::max(own, each);
    return own;
  }

 private:
  std::vector<double> all_;
};

/// DAGOR: Zhou et al., "Overload Control for Scaling WeChat Microservices" (SoCC 2018), algorithm 1. Of the
/// two parts of its level there is the user's alone; its parameters are the paper's.
class dagor_strategy final : public plain_strategy {
 public:
  bool lets_in(const ticket& what, time_point now) override {
    if (now - began_ >= 1s || count_ >= 2000) adjust(now);
    const auto level = static_cast<std::size_t>(what.level * levels);
    ++count_;
    ++by_level_[level];
    if (level < least_) return false;
    ++admitted_;
    return plain_strategy::lets_in(what, now);
  }
  double price(time_point) override { return static_cast<double>(least_) / levels; }

 private:
  static constexpr std::size_t levels = 128;

  void waited(duration how_long, time_point) override {
    ++waits_;
    sum_ += how_long;
  }
  void adjust(time_point now) {
    const bool overloaded = waits_ > 0 && sum_ / waits_ > 20ms;
    const double wanted = overloaded ? .95 * admitted_ : admitted_ + .01 * count_;
    double above = 0;
    least_ = levels;
    while (least_ > 0 && above + by_level_[least_ - 1] <= wanted) above += by_level_[--least_];
    by_level_ = {};
    count_ = admitted_ = 0;
    waits_ = 0;
    sum_ = duration{0};
    began_ = now;
  }

  std::array<std::uint32_t, levels> by_level_{};
  std::size_t least_ = 0;
  std::uint32_t count_ = 0, admitted_ = 0;
  std::int64_t waits_ = 0;
  duration sum_{0};
  time_point began_{};
};

/// Breakwater: Cho et al. (OSDI 2020). Credits are what may be in flight; its callers' queues hold nothing
/// here, as there is another replica to ask.
class breakwater_strategy final : public plain_strategy {
 public:
  /// The paper's target is 80 us for requests of 10 us.
  explicit breakwater_strategy(duration work) : target_(8 * work) {}

  bool lets_in(const ticket& what, time_point now) override {
    if (in_flight_ >= credits_) return false;
    ++in_flight_;
    return plain_strategy::lets_in(what, now);
  }
  std::optional<ticket> next(time_point now, std::vector<std::uint32_t>& turned_away) override {
    const auto gone = turned_away.size();
    auto first = plain_strategy::next(now, turned_away);
    while (first && !first->has_begun && now - first->arrived > 2 * target_) {
      turned_away.push_back(first->visit);
      first = plain_strategy::next(now, turned_away);
    }
    in_flight_ -= static_cast<double>(turned_away.size() - gone);
    return first;
  }
  void ended(const ticket&, time_point, time_point) override { --in_flight_; }

 private:
  void waited(duration how_long, time_point now) override {
    if (now - updated_ < 1ms) return;
    updated_ = now;
    const double excess = to_seconds(how_long - target_) / to_seconds(target_);
    credits_ = excess <= 0 ? credits_ + 1 : std::max(1., credits_ * std::max(1 - .02 * excess, .5));
  }

  duration target_;
  double credits_ = 10, in_flight_ = 0;
  time_point updated_{};
};

/// Prices as Xing et al. have them, "Rajomon" (NSDI 2025): every 10 ms the price follows the longest wait
/// beyond a threshold; the highest of a service's own and its callees' counts; tokens are drawn evenly. Step
/// and threshold are those that did best in the scenarios here, of 35; with the published program's ever
/// smaller steps it did worse.
class rajomon_strategy final : public plain_strategy {
 public:
  explicit rajomon_strategy(duration work) : threshold_(20 * work) {}

  bool lets_in(const ticket& what, time_point now) override {
    update(now);
    return what.level >= price(now) && plain_strategy::lets_in(what, now);
  }
  double price(time_point now) override {
    update(now);
    return std::min(callees_.highest(own_ / tokens), .99);
  }
  void heard(service_index of, double price, time_point) override { callees_.hear(of, price); }

 private:
  static constexpr double tokens = 1000;
  static constexpr double step = 1. / 10'000;  // a microsecond

  void waited(duration how_long, time_point) override { longest_ = std::max(longest_, how_long); }
  void update(time_point now) {
    if (now - updated_ < 10ms) return;
    updated_ = now;
    own_ = std::max(0., own_ + to_seconds(longest_ - threshold_) * 1e6 * step);
    longest_ = duration{0};
  }

  duration threshold_;
  duration longest_{0};
  time_point updated_{};
  double own_ = 0;
  callees_prices callees_;
};

/// The request queue of a real replica.
class troupe_strategy final : public admission_strategy {
 public:
  explicit troupe_strategy(const admission::options& options) : queue_(options) {}

  bool lets_in(const ticket& request, time_point now) override {
    waiting_[request.visit] = request;
    queue_.push(as_queued(request), now);
    return true;
  }
  std::optional<ticket> next(time_point now, std::vector<std::uint32_t>& turned_away) override {
    std::vector<admission::request_queue::rejected_request> rejected;
    std::optional<ticket> started;
    while (!started && !queue_.empty()) {
      const auto visit = queue_.pop(now, rejected);
      if (!visit) break;
      const auto request = waiting_.extract(*visit).mapped();
      if (now < request.deadline)
        started = request;
      else
        turned_away.push_back(*visit);
    }
    for (const auto& request : rejected) {
      waiting_.erase(request.id);
      turned_away.push_back(request.id);
    }
    return started;
  }
  void ended(const ticket& request, time_point began, time_point now) override {
    queue_.record_execution(as_queued(request), began, now, now);
  }

 private:
  static admission::queued_request as_queued(const ticket& request) {
    return {.id = request.visit,
            .flow = static_cast<admission::flow_id>(request.flow),
            .level = static_cast<float>(request.level),
            .arrived = request.arrived,
            .age = request.arrived - request.born,
            .deadline = request.deadline};
  }

  admission::request_queue queue_;
  std::unordered_map<std::uint32_t, ticket> waiting_;  // by visit
};

graph_policy troupe_policy(const char* name, const admission::options& options, bool throttles = true) {
  return {.name = name,
          .make = [options](const graph_service&,
                            std::uint64_t) { return std::make_unique<troupe_strategy>(options); },
          .throttles = throttles};
}

}  // namespace

const std::vector<graph_policy>& graph_policies() {
  static const std::vector<graph_policy> all = {
      troupe_policy("troupe", {}),
      troupe_policy("troupe_no_priority_shedding", {.priority_shedding = false}),
      troupe_policy("troupe_no_fair_queuing", {.fair_queuing = false}),
      troupe_policy("troupe_no_throttle", {}, false),
      {"none", [](const graph_service&, std::uint64_t) { return std::make_unique<plain_strategy>(); }},
      {"dagor", [](const graph_service&, std::uint64_t) { return std::make_unique<dagor_strategy>(); }, true},
      {"breakwater",
       [](const graph_service& of, std::uint64_t) { return std::make_unique<breakwater_strategy>(of.work); }},
      {"rajomon",
       [](const graph_service& of, std::uint64_t) { return std::make_unique<rajomon_strategy>(of.work); },
       true},
      {.name = "topfull",
       .make = [](const graph_service&, std::uint64_t) { return std::make_unique<plain_strategy>(); },
       .limits_entries = true},
  };
  return all;
}

result<const graph_policy*> find_graph_policy(const std::string& name) {
  std::vector<std::string_view> names;
  for (const auto& each : graph_policies()) {
    if (each.name == name) return &each;
    names.emplace_back(each.name);
  }
  return error{code::not_found, "there is no policy '" + name + "'" + did_you_mean(name, names)};
}

}  // namespace troupe::simulator
