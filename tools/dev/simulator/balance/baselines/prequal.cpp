#include "prequal.hpp"

#include <algorithm>
#include <cmath>

#include "policy_helpers.hpp"

namespace troupe::simulator {

namespace {

constexpr std::size_t pool_size = 16;           // m in the Prequal paper, section 4
constexpr duration max_probe_age = 1s;          // from the Prequal paper, section 4
constexpr double pool_growth = 1;               // delta in the paper's probe reuse formula
constexpr double max_probe_uses = 16;           // `max_reuse` in the Rust crate prequal-core
constexpr std::uint32_t failures_to_eject = 5;  // eject_after_failures in prequal-core
constexpr duration base_ejection_time = 1s;     // `base_ejection` in the prequal-core Rust crate
constexpr duration max_ejection_time = 30s;     // `max_ejection` in the Rust crate prequal-core
constexpr double max_ejected_fraction = .5;     // the default in the prequal-core Rust crate
constexpr duration yarp_poll_interval = 500ms;

/// Returns the time that a request would take if it had a worker to itself, in seconds.
double unloaded_latency(const rpc::load_report& load) {
  const auto& recent = load.recent;
  const double slowdown = std::max(1., recent.concurrency / std::max(1., static_cast<double>(load.workers)));
  return std::min(to_seconds(recent.service_time),
                  to_seconds(recent.queue_delay + recent.service_time) / slowdown);
}

double estimate_latency(const rpc::load_report& load, double workers, prequal_options::estimate method) {
  if (method == prequal_options::estimate::measured)
    return to_seconds(load.recent.service_time + load.recent.queue_delay);
  const double concurrency = load.workers > 0 ? load.workers : std::max(1., workers);
  return unloaded_latency(load) * std::max(1., (load.in_flight + 1) / concurrency);
}

/// Outlier detection that temporarily ejects a server after consecutive failures (health.rs in prequal-core).
class ejection_tracker {
 public:
  explicit ejection_tracker(std::size_t servers) : servers_(servers) {}

  bool is_ejected(server_index server, time_point now) const { return now < servers_[server].ejected_until; }
  void record_success(server_index server) { servers_[server].consecutive_failures = 0; }
  void record_failure(server_index server, std::size_t server_count, time_point now) {
    server_state& state = servers_[server];
    if (++state.consecutive_failures < failures_to_eject || is_ejected(server, now)) return;
    const auto ejected_count = std::count_if(servers_.begin(), servers_.end(),
                                             [&](auto& other) { return now < other.ejected_until; });
    if (static_cast<double>(ejected_count) + 1 > static_cast<double>(server_count) * max_ejected_fraction)
      return;
    if (now - state.ejected_until > max_ejection_time) state.ejection_count = 0;
    state.ejected_until =
        now +
        std::min<duration>(base_ejection_time * (std::int64_t{1} << std::min(state.ejection_count, 10u)),
                           max_ejection_time);
    ++state.ejection_count;
    state.consecutive_failures = 0;
  }

 private:
  struct server_state {
    std::uint32_t consecutive_failures = 0, ejection_count = 0;
    time_point ejected_until{};
  };
  std::vector<server_state> servers_;
};

/// Converts a fractional per-request rate into whole counts by carrying the remainder over to the next call.
class rate_accumulator {
 public:
  std::size_t take(double rate) {
    remainder_ += rate;
    const double count = std::floor(remainder_ + 1e-9);
    remainder_ -= count;
    return static_cast<std::size_t>(count);
  }

 private:
  double remainder_ = 0;
};

class prequal final : public policy {
 public:
  prequal(const policy_context& context, std::uint64_t seed, const prequal_options& options)
      : options_(options),
        workers_(context.workers),
        random_(seed),
        pool_(pool_size),
        ejections_(context.servers) {}

  server_index choose(const pick_request& request, time_point now) override;
  void on_attempt_finished(const attempt_result& result, time_point now) override;

  void collect_probe_targets(time_point, std::vector<server_index>& out) override {
    out.insert(out.end(), to_probe_.begin(), to_probe_.end());
  }
  void on_probe_response(server_index server, const rpc::load_report& load, duration,
                         time_point now) override {
    if (std::binary_search(present_.begin(), present_.end(), server)) add_to_pool(server, load, now);
  }

  void on_server_added(server_index server, time_point) override {
    const auto position = std::lower_bound(present_.begin(), present_.end(), server);
    if (position == present_.end() || *position != server) present_.insert(position, server);
  }
  void on_server_removed(server_index server, time_point) override {
    std::erase(present_, server);
    pool_.drop_from(server);
  }

 private:
  void add_to_pool(server_index server, const rpc::load_report& load, time_point now);
  double score(const pooled_probe& probe) const;
  server_index pick_fallback(std::span<const server_index> candidates, time_point now);
  template <class Eligible>
  std::size_t find_best(Eligible eligible) const;
  template <class Eligible>
  void evict(Eligible eligible);

  prequal_options options_;
  double workers_;
  random_source random_;
  probe_pool pool_;
  rif_history history_;
  ejection_tracker ejections_;
  std::vector<server_index> present_;  // the servers that are currently available, in ascending order
  std::vector<server_index> to_probe_;
  std::size_t candidate_count_ = 0;  // how many servers the latest request could choose from
  // In seconds; `score` uses it to convert a number of requests in flight into a time.
  double mean_service_time_ = 0;
  rate_accumulator probes_, removals_;
  bool evict_oldest_next_ = true;
};

server_index prequal::choose(const pick_request& request, time_point now) {
  // A scenario may restrict each request to a subset of the servers. A request then probes only its own
  // subset. All subsets share one probe pool, so the pool grows to hold a probe from every server.
  const bool restricted = request.candidates.size() < present_.size();
  candidate_count_ = request.candidates.size();
  if (restricted) pool_.grow_to(present_.size());
  pool_.drop_older_than(now - max_probe_age);
  const auto allowed = [&](server_index server) {
    return !restricted || std::binary_search(request.candidates.begin(), request.candidates.end(), server);
  };
  const auto eligible = [&](server_index server) {
    return allowed(server) && !ejections_.is_ejected(server, now);
  };
  std::size_t eligible_count = 0;
  for (std::size_t i = 0; i < pool_.size(); ++i) eligible_count += eligible(pool_[i].server) ? 1 : 0;

  server_index chosen = 0;
  const auto index = eligible_count < 2 ? probe_pool::npos : find_best(eligible);
  if (index == probe_pool::npos) {
    chosen = pick_fallback(request.candidates, now);
  } else {
    chosen = pool_[index].server;
    pool_.use(index);
  }
  for (auto remaining = removals_.take(options_.removals_per_request); remaining > 0; --remaining)
    evict(allowed);
  to_probe_.clear();
  sample_servers(request.candidates, probes_.take(options_.probes_per_request), random_, to_probe_);
  return chosen;
}

template <class Eligible>
std::size_t prequal::find_best(Eligible eligible) const {
  if (options_.ranking != prequal_options::rule::hot_cold) {
    return pool_.find_min([&](const auto& a, const auto& b) { return score(a) < score(b); }, eligible);
  }
  const auto is_hot = [limit = history_.threshold(options_.hot_quantile)](const pooled_probe& probe) {
    return probe.rif > limit;
  };
  return pool_.find_min(
      [&](const auto& a, const auto& b) {
        if (is_hot(a) != is_hot(b)) return is_hot(b);
        return is_hot(a) ? a.rif < b.rif : a.latency < b.latency;
      },
      eligible);
}

// Evicts one probe result from the pool, alternating between the oldest and the worst. Under Prequal's
// hot-cold rule, a probe is hot if its number of requests in flight exceeds a threshold. The worst is then
// the hot probe with the most requests in flight or, if none is hot, the probe with the highest latency.
template <class Eligible>
void prequal::evict(Eligible eligible) {
  const auto oldest = [](const auto& a, const auto& b) { return a.received_at < b.received_at; };
  const auto worst = [&, limit = history_.threshold(options_.hot_quantile)](const auto& a, const auto& b) {
    if (options_.ranking != prequal_options::rule::hot_cold) return score(a) > score(b);
    const bool a_hot = a.rif > limit, b_hot = b.rif > limit;
    if (a_hot != b_hot) return a_hot;
    return a_hot ? a.rif > b.rif : a.latency > b.latency;
  };
  const auto index = evict_oldest_next_ ? pool_.find_min(oldest, eligible) : pool_.find_min(worst, eligible);
  evict_oldest_next_ = !evict_oldest_next_;
  if (index != probe_pool::npos) pool_.drop(index);
}

double prequal::score(const pooled_probe& probe) const {
  return (1 - options_.rif_weight) * probe.latency + options_.rif_weight * mean_service_time_ * probe.rif;
}

server_index prequal::pick_fallback(std::span<const server_index> candidates, time_point now) {
  const auto size = candidates.size();
  const auto start = random_.below(static_cast<std::uint32_t>(size));
  for (std::size_t i = 0; i < size; ++i) {
    const auto server = candidates[(start + i) % size];
    if (!ejections_.is_ejected(server, now)) return server;
  }
  return candidates[start];
}

void prequal::add_to_pool(server_index server, const rpc::load_report& load, time_point now) {
  // The linear ranking rule scales requests in flight by "the median latency of a request" (alpha in the
  // paper). Approximate it by a moving average over roughly the last 100 reported service times.
  const double service = unloaded_latency(load);
  mean_service_time_ =
      mean_service_time_ == 0 ? service : mean_service_time_ + .01 * (service - mean_service_time_);
  const auto in_flight = static_cast<std::uint32_t>(load.in_flight);
  history_.add(in_flight);
  const double inflow =
      options_.probes_per_request + (options_.response_reports == prequal_options::reports::pooled ? 1 : 0);
  const auto servers = static_cast<double>(candidate_count_ == 0 ? present_.size() : candidate_count_);
  const double uses = prequal_reuse_limit(pool_size, servers, inflow, options_.removals_per_request);
  const double whole_uses = std::floor(uses);
  const auto rounded =
      static_cast<std::uint32_t>(whole_uses) + (random_.uniform() < uses - whole_uses ? 1u : 0u);
  pool_.add({server, now, in_flight, estimate_latency(load, workers_, options_.latency), service, rounded});
}

void prequal::on_attempt_finished(const attempt_result& result, time_point now) {
  if (options_.failure_handling == prequal_options::failures::eject) {
    if (result.status == call_status::success) {
      ejections_.record_success(result.server);
    } else {
      pool_.drop_from(result.server);  // a server that fails fast would otherwise look idle
      ejections_.record_failure(result.server, present_.size(), now);
      return;
    }
  }
  if (options_.response_reports == prequal_options::reports::ignored || result.load == nullptr) return;
  if (!std::binary_search(present_.begin(), present_.end(), result.server)) return;
  auto load = *result.load;
  if (load.in_flight > 0) --load.in_flight;  // exclude the request whose response carried this load report
  add_to_pool(result.server, load, now);
}

class yarp_p2c final : public policy {
 public:
  yarp_p2c(const policy_context& context, std::uint64_t seed)
      : random_(seed), polled_rif_(context.servers, 0) {}

  server_index choose(const pick_request& request, time_point) override {
    const auto [first, second] = pick_two(request.candidates, random_);
    return polled_rif_[first] <= polled_rif_[second] ? first : second;
  }
  void on_attempt_finished(const attempt_result&, time_point) override {}

  void collect_probe_targets(time_point now, std::vector<server_index>& out) override {
    if (now < next_poll_) return;
    // Randomize the first interval so that routers do not poll in lockstep.
    next_poll_ =
        now + (next_poll_ == time_point{} ? from_seconds(random_.uniform() * to_seconds(yarp_poll_interval))
                                          : yarp_poll_interval);
    out.insert(out.end(), present_.begin(), present_.end());
  }
  void on_probe_response(server_index server, const rpc::load_report& load, duration, time_point) override {
    polled_rif_[server] = static_cast<std::uint32_t>(load.in_flight);
  }
  void on_server_added(server_index server, time_point) override {
    polled_rif_[server] = 0;
    present_.push_back(server);
  }
  void on_server_removed(server_index server, time_point) override { std::erase(present_, server); }

 private:
  random_source random_;
  std::vector<std::uint32_t> polled_rif_;
  std::vector<server_index> present_;
  time_point next_poll_{};
};

}  // namespace

void probe_pool::add(const pooled_probe& probe) {
  drop_from(probe.server);
  probes_.push_back(probe);
  if (probes_.size() > capacity_)
    drop(find_min([](const auto& a, const auto& b) { return a.received_at < b.received_at; },
                  [](server_index) { return true; }));
}

void probe_pool::drop_older_than(time_point cutoff) {
  std::erase_if(probes_, [&](const auto& probe) { return probe.received_at < cutoff; });
}

void probe_pool::drop_from(server_index server) {
  std::erase_if(probes_, [&](const auto& probe) { return probe.server == server; });
}

void probe_pool::drop(std::size_t index) {
  probes_[index] = probes_.back();
  probes_.pop_back();
}

void probe_pool::use(std::size_t index) {
  ++probes_[index].rif;
  if (--probes_[index].uses_left == 0) drop(index);
}

void rif_history::add(std::uint32_t rif) {
  if (recent_.size() < capacity) {
    recent_.push_back(rif);
  } else {
    sorted_.erase(std::lower_bound(sorted_.begin(), sorted_.end(), recent_[next_]));
    recent_[next_] = rif;
    next_ = (next_ + 1) % capacity;
  }
  sorted_.insert(std::upper_bound(sorted_.begin(), sorted_.end(), rif), rif);
}

std::uint32_t rif_history::threshold(double q) const {
  if (sorted_.empty()) return std::numeric_limits<std::uint32_t>::max();
  return sorted_[static_cast<std::size_t>(q * static_cast<double>(sorted_.size() - 1))];
}

double prequal_reuse_limit(double pool, double servers, double probes, double removals) {
  const double surplus = (1 - pool / servers) * probes - removals;
  return surplus <= 0 ? max_probe_uses : std::clamp((1 + pool_growth) / surplus, 1., max_probe_uses);
}

std::unique_ptr<policy> make_prequal(const policy_context& context, std::uint64_t seed,
                                     const prequal_options& options) {
  return std::make_unique<prequal>(context, seed, options);
}

std::unique_ptr<policy> make_yarp_p2c(const policy_context& context, std::uint64_t seed) {
  return std::make_unique<yarp_p2c>(context, seed);
}

}  // namespace troupe::simulator
