// Tests the router core against simulated replicas, using a small discrete-event simulation in virtual time.
//
// Calls arrive as a Poisson process. Each replica is a FIFO queue with a fixed number of workers, exponential
// service times and an adjustable speed. It drops cancelled and expired requests. Like a real server, it
// attaches a load report to each response and responds to probes. The network latency is 100 us in each
// direction.
//
// The tests check traffic shares, failures and latencies with wide margins. Precise comparisons are left to
// tools/dev/simulator.
#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <queue>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/random.hpp>

#include "admission/request_times.hpp"
#include "router/calls/router_core.hpp"

namespace {

using namespace troupe;
using namespace troupe::router;
using rpc::idempotency;

constexpr duration one_way_latency = 100us;

struct replica {
  double speed = 1;
  std::uint32_t workers = 1;
  bool frozen = false;
  int missed_keepalives = 0;
  bool sinkhole = false;  // fails every request immediately
  struct job {
    attempt_id attempt;
    duration work;
    time_point arrived, deadline;
    double concurrency;
  };
  std::deque<job> queue;
  std::uint32_t busy = 0;
  admission::request_times times;
  std::vector<std::function<void()>> deferred_until_thaw;
};

class routing_simulation {
 public:
  routing_simulation(std::uint64_t seed, std::uint32_t count, double calls_per_second, duration mean_work)
      : random_(seed), core_({}, {1}, "eu/a", seed, now), rate_(calls_per_second), mean_work_(mean_work) {
    service_ = core_.intern("sim.Service");
    replicas.resize(count);
    for (std::uint32_t i = 0; i < count; ++i) add_replica(i);
  }

  time_point now{100s};
  std::vector<replica> replicas;

  // Statistics since the last call to `reset_stats`.
  std::map<std::uint32_t, int> first_attempts, attempts;
  int finished = 0, failed = 0;
  std::vector<double> latencies;

  void add_replica(std::uint32_t i) {
    if (i >= replicas.size()) replicas.resize(i + 1);
    node_view view;
    view.self = {id_of(i), {1}};
    view.name = "r" + std::to_string(i);
    view.zone = "eu/a";
    view.services.push_back({"sim.Service", 100});
    core_.on_node_changed(view, now, out_);
    core_.on_link_up(id_of(i), now, out_);
    perform_actions();
  }
  void reset_stats() {
    first_attempts.clear();
    attempts.clear();
    finished = failed = 0;
    latencies.clear();
  }
  double share(std::uint32_t i) {
    int total = 0;
    for (const auto& [index, count] : attempts) total += count;
    return static_cast<double>(attempts[i]) / total;
  }
  double percentile(double q) {
    std::sort(latencies.begin(), latencies.end());
    return latencies[static_cast<std::size_t>(q * static_cast<double>(latencies.size() - 1))];
  }
  void thaw(std::uint32_t i) {
    replicas[i].frozen = false;
    auto callbacks = std::move(replicas[i].deferred_until_thaw);
    for (auto& callback : callbacks) callback();
    serve(i);
  }
  const router_core::counters& stats() const { return core_.stats(); }

  void run(duration time) {
    const time_point end = now + time;
    next_arrival_ = std::max(next_arrival_, now);
    next_keepalive_ = std::max(next_keepalive_, now);
    for (;;) {
      const time_point tick = core_.next_deadline();
      const time_point due = events_.empty() ? never : events_.top().at;
      const time_point next = std::min({tick, due, next_arrival_, next_keepalive_});
      if (next > end) break;
      now = std::max(now, next);
      if (next == due) {
        auto callback = events_.top().callback;
        events_.pop();
        callback();
      } else if (next == next_keepalive_) {
        send_keepalives();
      } else if (next == next_arrival_) {
        next_arrival_ = now + from_seconds(random_.exponential(1 / rate_));
        core_.begin(
            {.service = service_, .traits = {.idempotency = idempotency::idempotent}, .deadline = now + 2s},
            now, out_);
      } else {
        core_.tick(now, out_);
      }
      perform_actions();
    }
    now = end;
  }

 private:
  struct event {
    time_point at;
    std::uint64_t order;
    std::function<void()> callback;
    bool operator<(const event& other) const { return at != other.at ? at > other.at : order > other.order; }
  };

  static node_id id_of(std::uint32_t i) { return {10 + i}; }
  void schedule_after(duration time, std::function<void()> callback) {
    events_.push({now + time, order_++, std::move(callback)});
  }

  // Simulates one round of keepalives, every 250 ms. A frozen replica is reported to the router as
  // unresponsive when it misses its third one.
  void send_keepalives() {
    next_keepalive_ = now + 250ms;
    for (std::uint32_t i = 0; i < replicas.size(); ++i) {
      replica& server = replicas[i];
      server.missed_keepalives = server.frozen ? server.missed_keepalives + 1 : 0;
      if (!server.frozen) {
        core_.on_pong(id_of(i), now);
      } else if (server.missed_keepalives == 3) {
        core_.on_keepalive_timeout(id_of(i), now, out_);
      }
    }
  }

  void perform_actions() {
    for (const auto& next_action : out_) {
      if (const auto* sent = std::get_if<send_attempt>(&next_action)) {
        const auto index = static_cast<std::uint32_t>(sent->to.value - 10);
        ++attempts[index];
        if (sent->number == 1) {
          ++first_attempts[index];
          started_[sent->call] = now;
        }
        schedule_after(one_way_latency,
                       [this, index, attempt = sent->attempt, deadline = now + sent->remaining] {
                         on_request(index, attempt, deadline);
                       });
      } else if (const auto* cancellation = std::get_if<cancel_attempt>(&next_action)) {
        cancelled_[cancellation->attempt] = true;
      } else if (const auto* completion = std::get_if<finish>(&next_action)) {
        ++finished;
        if (!completion->winner || failing_.contains(completion->winner)) ++failed;
        latencies.push_back(to_seconds(now - started_[completion->call]));
        started_.erase(completion->call);
      } else if (const auto* probe_request = std::get_if<probe>(&next_action)) {
        schedule_after(one_way_latency,
                       [this, index = static_cast<std::uint32_t>(probe_request->to.value - 10)] {
                         respond_to_probe(index);
                       });
      } else if (const auto* pinged = std::get_if<ping>(&next_action)) {
        schedule_after(2 * one_way_latency, [this, node = pinged->to] {
          if (!replicas[node.value - 10].frozen) core_.on_pong(node, now);
        });
      }
    }
    out_.clear();
  }

  void on_request(std::uint32_t index, attempt_id attempt, time_point deadline) {
    replica& server = replicas[index];
    if (server.frozen) {
      server.deferred_until_thaw.emplace_back(
          [this, index, attempt, deadline] { on_request(index, attempt, deadline); });
      return;
    }
    if (server.sinkhole) {
      failing_[attempt] = true;
      return send_response(index, attempt, code::internal);
    }
    server.queue.push_back({attempt, from_seconds(random_.exponential(to_seconds(mean_work_))), now, deadline,
                            make_load_report(index).in_flight + 1});
    serve(index);
  }

  void serve(std::uint32_t index) {
    replica& server = replicas[index];
    while (!server.frozen && server.busy < server.workers && !server.queue.empty()) {
      const replica::job job = server.queue.front();
      server.queue.pop_front();
      // Like a real node, skip requests that were cancelled or have expired.
      if (cancelled_.erase(job.attempt) > 0 || job.deadline <= now) continue;
      ++server.busy;
      schedule_after(from_seconds(to_seconds(job.work) / server.speed),
                     [this, index, job, started_at = now] { complete(index, job, started_at); });
    }
  }

  void complete(std::uint32_t index, const replica::job& job, time_point started_at) {
    replica& server = replicas[index];
    if (server.frozen) {
      server.deferred_until_thaw.emplace_back(
          [this, index, job, started_at] { complete(index, job, started_at); });
      return;
    }
    const rpc::time_spent spent{.queued = started_at - job.arrived, .executing = now - started_at};
    server.times.record(spent, job.concurrency, false, now);
    send_response(index, job.attempt, code::ok, spent);
    --server.busy;
    serve(index);
  }

  rpc::load_report make_load_report(std::uint32_t index) const {
    const replica& server = replicas[index];
    rpc::load_report load;
    load.in_flight = server.busy + static_cast<std::uint32_t>(server.queue.size());
    if (server.sinkhole) load.in_flight = 1;
    load.workers = server.workers;
    load.recent = server.times.averages(now);
    return load;
  }

  void respond_to_probe(std::uint32_t index) {
    if (replicas[index].frozen) return;
    schedule_after(one_way_latency, [this, index, load = make_load_report(index)] {
      core_.on_probe_response(id_of(index), service_, load, now);
    });
  }

  void send_response(std::uint32_t index, attempt_id attempt, troupe::code code,
                     const rpc::time_spent& spent = {}) {
    auto current_load = make_load_report(index);
    current_load.spent = spent;
    schedule_after(one_way_latency, [this, index, attempt, code, load = current_load] {
      core_.on_frame_received(id_of(index), now);
      core_.on_response(attempt, {rpc::attempt_outcome::responded, code, {}, &load}, now, out_);
    });
  }

  random_source random_;
  router_core core_;
  double rate_;
  duration mean_work_;
  service_ref service_ = 0;
  actions out_;
  std::priority_queue<event> events_;
  std::uint64_t order_ = 0;
  time_point next_arrival_{}, next_keepalive_{};
  std::map<call_id, time_point> started_;
  std::map<attempt_id, bool> failing_, cancelled_;
};

constexpr std::uint64_t five_seeds[] = {1, 2, 3, 4, 5};

}  // namespace

// Ten replicas get a wider margin, because the router's estimates of their speeds are noisy. In runs with 30
// other random seeds, a replica's traffic share was off by up to 11.4%, and by over 10% in 4 runs.
TEST_CASE("equal replicas get equal shares within 10% for three replicas and 15% for ten") {
  for (std::uint32_t count : {3u, 10u})
    for (std::uint64_t seed : five_seeds) {
      CAPTURE(count);
      CAPTURE(seed);
      const double margin = count == 3 ? .1 : .15;
      routing_simulation sim(seed, count, 300. * count, 2ms);  // 60% of capacity
      sim.run(3s);
      sim.reset_stats();
      sim.run(10s);
      for (std::uint32_t i = 0; i < count; ++i) {
        CHECK(sim.share(i) > (1 - margin) / count);
        CHECK(sim.share(i) < (1 + margin) / count);
      }
      CHECK(sim.failed == 0);
    }
}

TEST_CASE("a replica that is ten times slower gets a small share and tail latency stays low") {
  for (std::uint32_t count : {3u, 10u})
    for (std::uint64_t seed : five_seeds) {
      CAPTURE(count);
      CAPTURE(seed);
      routing_simulation sim(seed, count, 150. * count, 2ms);
      sim.run(2s);
      const double before = sim.percentile(.99);
      sim.replicas[0].speed = .1;
      sim.run(1s);
      sim.reset_stats();
      sim.run(10s);
      CHECK(sim.share(0) < .25 / count);
      CHECK(sim.failed == 0);
      CHECK(sim.percentile(.99) < before * 4);
      sim.replicas[0].speed = 1;
      sim.run(10s);
      sim.reset_stats();
      // Measure for 20 s. Over only 5 s, a replica's traffic share varies by about 13%, so the check below
      // would fail by chance in one run in twenty.
      sim.run(20s);
      CHECK(sim.share(0) > .75 / count);
    }
}

TEST_CASE(
    "a frozen replica is avoided within a second without failed calls and is used again after it thaws") {
  for (std::uint32_t count : {3u, 10u})
    for (std::uint64_t seed : five_seeds) {
      CAPTURE(count);
      CAPTURE(seed);
      routing_simulation sim(seed, count, 250. * count, 2ms);
      sim.run(2s);
      sim.replicas[0].frozen = true;
      sim.run(1s);
      CHECK(sim.failed == 0);
      sim.reset_stats();
      sim.run(10s);
      CHECK(sim.attempts[0] == 0);
      CHECK(sim.failed == 0);
      sim.thaw(0);
      sim.run(10s);
      sim.reset_stats();
      sim.run(5s);
      CHECK(sim.share(0) > .75 / count);
    }
}

TEST_CASE("a replica that fails every request immediately gets little traffic") {
  for (std::uint32_t count : {3u, 10u})
    for (std::uint64_t seed : five_seeds) {
      CAPTURE(count);
      CAPTURE(seed);
      routing_simulation sim(seed, count, 200. * count, 2ms);
      sim.run(2s);
      sim.reset_stats();
      sim.replicas[0].sinkhole = true;
      sim.run(20s);
      CHECK(sim.attempts[0] < 60);
      CHECK(static_cast<double>(sim.failed) / sim.finished < .005);
    }
}

TEST_CASE("a new replica gets its share within seconds and a slow new replica is not overloaded") {
  for (std::uint64_t seed : five_seeds) {
    CAPTURE(seed);
    routing_simulation sim(seed, 3, 900, 2ms);
    sim.run(3s);
    sim.add_replica(3);
    sim.run(4s);
    sim.reset_stats();
    sim.run(5s);
    CHECK(sim.share(3) > .2);
    CHECK(sim.share(3) < .3);
  }
  for (std::uint64_t seed : five_seeds) {
    CAPTURE(seed);
    routing_simulation sim(seed, 3, 600, 2ms);
    sim.run(3s);
    sim.replicas.resize(4);
    sim.replicas[3].speed = .1;
    sim.reset_stats();
    sim.add_replica(3);
    sim.run(5s);
    CHECK(sim.share(3) < .1);
    CHECK(sim.failed == 0);
  }
}

TEST_CASE("retries stay within the budget while half of the replicas are frozen") {
  for (std::uint64_t seed : five_seeds) {
    CAPTURE(seed);
    routing_simulation sim(seed, 10, 4000, 2ms);  // 80% of capacity
    sim.run(3s);
    const auto before = sim.stats();
    for (std::uint32_t i = 0; i < 5; ++i) sim.replicas[i].frozen = true;
    sim.run(10s);
    const auto after = sim.stats();
    const double amplification = static_cast<double>(after.attempts - before.attempts) /
                                 static_cast<double>(after.calls - before.calls);
    CHECK(amplification < 1.16);  // retries may add 10%, plus the budget saved up earlier
    for (std::uint32_t i = 0; i < 5; ++i) sim.thaw(i);
    sim.run(15s);
    sim.reset_stats();
    sim.run(5s);
    CHECK(static_cast<double>(sim.failed) / sim.finished < .001);
  }
}
