// A small simulated cluster for testing replica selection in virtual time. The routers are real. Each replica
// is modeled as a FIFO queue with one worker and no admission control.
//
// Unlike the load-balancing simulator, this model includes application errors, bursts, and connections that
// are established one by one.
#pragma once

#include <algorithm>
#include <cmath>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include <troupe/ids.hpp>

#include "admission/request_times.hpp"
#include "components_fixture.hpp"
#include "router/calls/router_core.hpp"

namespace troupe::router::test {

/// A source of identical calls. It sends `burst` calls at time `begin`, and further calls with Poisson
/// arrivals at `rate` from `begin` to `end`.
struct call_flow {
  double rate = 0;  // calls per second
  int burst = 0;
  duration begin{0}, end{0};
  duration work{0};  // time that each call occupies the replica's worker
  duration wait{0};  // time that each call then waits for a backend, without using the worker
  duration timeout = 2s;
  std::uint16_t method = 0;
  rpc::idempotency idempotency = rpc::idempotency::idempotent;
  rpc::hedging hedge = rpc::hedging::off;
  std::uint32_t first_key = 0, key_count = 0;  // first affinity key and key count (0 for calls without a key)
  troupe::code code = code::ok;                // the code that a healthy replica returns
};

/// A fault that affects one replica from `begin` to `end`. The default value describes a healthy replica.
struct replica_fault {
  troupe::code code = code::ok;  // if not `ok`, the replica fails calls at once with this code
  double share = 1;              // fraction of calls that return `code`
  double work_factor = 1, wait_factor = 1;
  duration begin{0}, end = 24h;
  std::size_t backend_slots = ~std::size_t{0};  // further calls queue inside the backend, also if not faulty
  duration connect_time{0};               // extra connection setup time, on top of the normal 0.5 to 5 ms
  std::optional<std::uint16_t> method{};  // if set, only this method has the fault
  duration joins_at{0};                   // when the routers learn of the replica
  std::uint32_t cold_calls = 0;           // if not 0, the fault fades over this many calls
};

struct call_record {
  call_flow flow;
  std::uint64_t key = 0;
  duration sent{0}, latency{0};
  std::size_t replica = 0;  // the target of the last attempt
  bool failed = false;      // true unless the call got the response code `flow.code`
};

class virtual_cluster {
 public:
  /// Creates one replica for each element of `faults`. The routers start without connections or statistics.
  explicit virtual_cluster(const std::vector<replica_fault>& faults, std::size_t routers = 1,
                           const options& config = {}, std::uint64_t seed = 1)
      : random_(seed) {
    for (const replica_fault& fault : faults)
      replicas_.push_back({.fault = fault, .in_flight = std::vector<std::uint32_t>(routers)});
    for (std::size_t i = 0; i < routers; ++i) {
      clients_.push_back({.core = std::make_unique<router_core>(config, node_id{1000 + i}, "eu/a",
                                                                mix(seed * 1000 + i), now_)});
      service_ = clients_.back().core->intern("test.Echo");
      for (int number = 0; number < std::ssize(faults); ++number)
        if (faults[static_cast<std::size_t>(number)].joins_at == 0s)
          clients_.back().core->on_node_changed(view_of(number), now_, actions_);
    }
  }

  /// Sends the calls that `flows` describe, and runs the simulation until all have completed. May be called
  /// only once.
  void run(const std::vector<call_flow>& flows) {
    for (const call_flow& flow : flows) {
      const auto send = [this, &flow] { begin_call(flow); };
      for (int i = 0; i < flow.burst; ++i) run_after(flow.begin + i * 20us, send);
      for (duration time = flow.begin;
           flow.rate > 0 && (time += from_seconds(random_.exponential(1 / flow.rate))) < flow.end;)
        run_after(time, send);
      unfinished_ = events_.size();
    }
    schedule_joins();
    while (unfinished_ > 0) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
  }

  const std::vector<call_record>& calls() const { return calls_; }

  /// Returns the fraction of the calls sent in [`begin`, `end`) that satisfy `predicate`.
  double share_of(const std::function<bool(const call_record&)>& predicate, duration begin = 0s,
                  duration end = 24h) const {
    double total = 0, matching = 0;
    for (const call_record& call : calls_) {
      if (call.sent < begin || call.sent >= end) continue;
      ++total;
      matching += predicate(call) ? 1 : 0;
    }
    return matching / total;
  }
  double error_rate(duration begin = 0s, duration end = 24h) const {
    return share_of([](const call_record& call) { return call.failed; }, begin, end);
  }
  double traffic_share(std::size_t replica, duration begin = 0s, duration end = 24h) const {
    return share_of([&](const call_record& call) { return call.replica == replica; }, begin, end);
  }
  /// Measures key affinity. Returns the fraction of calls that went to a replica other than the one that
  /// received the most calls for their key.
  double moved_share() const {
    std::map<std::uint64_t, std::vector<int>> counts;  // calls per key and replica
    for (const call_record& call : calls_)
      ++counts.try_emplace(call.key, replicas_.size()).first->second[call.replica];
    double calls_at_owner = 0;
    for (const auto& entry : counts)
      calls_at_owner += *std::max_element(entry.second.begin(), entry.second.end());
    return 1 - calls_at_owner / static_cast<double>(calls_.size());
  }
  /// Returns true if any router has ever ejected a replica.
  bool has_ejected() const {
    return std::any_of(clients_.begin(), clients_.end(), [&](const client& caller) {
      return caller.core->snapshot_metrics(now_).front().ejections > 0;
    });
  }

 private:
  static constexpr duration network_latency = 100us;
  static constexpr time_point start{1000s};

  struct client {
    std::unique_ptr<router_core> core;
    std::map<std::uint64_t, std::size_t> records;  // maps call IDs to indexes in `calls_`
    time_point timer = never;
  };
  struct request {
    std::size_t client = 0, record = 0;
    send_attempt sent;
    time_point arrived{};
    double concurrency = 0;  // requests in flight at the replica, including this one
  };
  struct server {
    replica_fault fault;
    std::vector<std::uint32_t> in_flight;  // requests in flight from each client
    std::deque<request> queue;             // the front request is executing
    std::uint32_t suspended = 0, executed = 0;
    std::map<std::uint16_t, admission::request_times> times;  // by `load_report::method`
    std::multiset<time_point> backend_busy_until;             // one element for each slot that has been used
  };

  void run_after(duration delay, std::function<void()> event) {
    events_.emplace(now_ + delay, std::move(event));
  }
  static std::size_t index_of(node_id node) { return node.value - node_number(0).value; }

  void schedule_joins() {
    for (std::size_t replica = 0; replica < replicas_.size(); ++replica) {
      if (replicas_[replica].fault.joins_at == 0s) continue;
      run_after(replicas_[replica].fault.joins_at, [this, replica] {
        for (std::size_t i = 0; i < clients_.size(); ++i) {
          clients_[i].core->on_node_changed(view_of(static_cast<int>(replica)), now_, actions_);
          perform_actions(i);
        }
      });
    }
  }

  void begin_call(const call_flow& flow) {
    const std::size_t index = random_.below(static_cast<std::uint32_t>(clients_.size()));
    call_record record{.flow = flow, .sent = now_ - start};
    call_spec spec{.service = service_, .deadline = now_ + flow.timeout};
    spec.method.ordinal = flow.method;
    spec.traits.idempotency = flow.idempotency;
    spec.traits.hedge = flow.hedge;
    if (flow.key_count > 0)
      spec.affinity = record.key = mix(flow.first_key + random_.below(flow.key_count) + 1);
    clients_[index].records[clients_[index].core->begin(spec, now_, actions_).value] = calls_.size();
    calls_.push_back(record);
    perform_actions(index);
  }

  void perform_actions(std::size_t index) {
    client& caller = clients_[index];
    for (const action& next : std::exchange(actions_, {})) {
      if (const auto* sent = std::get_if<send_attempt>(&next)) {
        const request message{index, caller.records.at(sent->call.value), *sent, now_ + network_latency};
        calls_[message.record].replica = index_of(sent->to);
        run_after(network_latency, [this, message] { receive(message); });
      } else if (const auto* completion = std::get_if<finish>(&next)) {
        call_record& record = calls_[caller.records.at(completion->call.value)];
        record.latency = now_ - start - record.sent;
        record.failed =
            !completion->winner ||
            caller.core->history(completion->call)[call_state::index_of(completion->winner)].code !=
                record.flow.code;
        --unfinished_;
      } else if (const auto* dialed = std::get_if<dial>(&next)) {
        connect(index, dialed->to);
      } else if (const auto* probed = std::get_if<probe>(&next)) {
        run_after(network_latency,
                  [this, index, query = *probed] { respond_to_probe(index, query.to, query.method); });
      } else if (const auto* pinged = std::get_if<ping>(&next)) {
        run_after(2 * network_latency,
                  [this, index, node = pinged->to] { clients_[index].core->on_pong(node, now_); });
      }
    }
    if (caller.core->next_deadline() >= caller.timer) return;
    caller.timer = std::max(caller.core->next_deadline(), now_);
    run_after(caller.timer - now_, [this, index] {
      if (clients_[index].timer > now_) return;
      clients_[index].timer = never;
      clients_[index].core->tick(now_, actions_);
      perform_actions(index);
    });
  }

  void connect(std::size_t index, node_id node) {
    const duration base_delay = from_seconds(random_.between(.0005, .005));
    run_after(base_delay + replicas_[index_of(node)].fault.connect_time, [this, index, node] {
      clients_[index].core->on_link_up(node, now_, actions_);
      perform_actions(index);
    });
  }

  rpc::load_report load_of(server& replica, std::size_t index, std::uint16_t method) const {
    return {.in_flight = static_cast<double>(replica.queue.size() + replica.suspended),
            .caller_in_flight = static_cast<double>(replica.in_flight[index]),
            .workers = 1,
            .method = method,
            .recent = replica.times[method].averages(now_)};
  }
  rpc::load_report load_of(server& replica, const request& message) const {
    return load_of(replica, message.client, number_of(message));
  }
  std::uint16_t number_of(const request& message) const { return calls_[message.record].flow.method + 1; }

  void respond_to_probe(std::size_t index, node_id node, std::uint16_t method) {
    run_after(network_latency, [this, index, node, load = load_of(replicas_[index_of(node)], index, method)] {
      clients_[index].core->on_frame_received(node, now_);
      clients_[index].core->on_probe_response(node, service_, load, now_);
    });
  }

  /// Returns how long a call that needs the backend for `wait` takes there, if it calls it after `delay`.
  duration call_backend(server& replica, duration delay, duration wait) {
    auto& slots = replica.backend_busy_until;
    auto begin = now_ + delay;
    if (!slots.empty() && (slots.size() == replica.fault.backend_slots || *slots.begin() <= begin))
      begin = std::max(begin, slots.extract(slots.begin()).value());
    return *slots.insert(begin + wait) - now_ - delay;
  }

  void receive(request message) {
    server& replica = replicas_[index_of(message.sent.to)];
    const std::uint32_t limit = message.sent.redirect_threshold;
    message.concurrency = load_of(replica, message).in_flight + 1;
    if (limit > 0 && message.concurrency > limit)
      return respond(message, rpc::attempt_outcome::redirected, code::unavailable, load_of(replica, message));
    ++replica.in_flight[message.client];
    replica.queue.push_back(message);
    if (replica.queue.size() == 1) execute_next(replica);
  }

  void execute_next(server& replica) {
    const request message = replica.queue.front();
    const call_flow& flow = calls_[message.record].flow;
    const bool faulty = now_ - start >= replica.fault.begin && now_ - start < replica.fault.end &&
                        replica.fault.method.value_or(flow.method) == flow.method;
    replica_fault fault = faulty ? replica.fault : replica_fault{};
    if (fault.cold_calls > 0)
      fault.wait_factor =
          std::lerp(fault.wait_factor, 1., std::min(1., 1. * replica.executed++ / fault.cold_calls));
    const bool fails = fault.code != code::ok && random_.uniform() < fault.share;
    const duration work = 20us + from_seconds(fails ? 0 : to_seconds(flow.work) * fault.work_factor);
    const duration wait = from_seconds(fails ? 0 : to_seconds(flow.wait) * fault.wait_factor);
    const rpc::time_spent spent{
        .queued = now_ - message.arrived, .executing = work, .suspended = call_backend(replica, work, wait)};
    run_after(spent.executing, [this, &replica, message, spent, status = fails ? fault.code : flow.code] {
      replica.queue.pop_front();
      ++replica.suspended;
      run_after(spent.suspended, [this, &replica, message, spent, status] {
        replica.times[number_of(message)].record(spent, message.concurrency, status != code::ok, now_);
        rpc::load_report load = load_of(replica, message);
        --replica.suspended;
        load.spent = spent;
        --replica.in_flight[message.client];
        respond(message, rpc::attempt_outcome::responded, status, load);
      });
      if (!replica.queue.empty()) execute_next(replica);
    });
  }

  void respond(const request& message, rpc::attempt_outcome outcome, troupe::code status,
               const rpc::load_report& load) {
    run_after(network_latency, [this, message, outcome, status, load] {
      router_core& core = *clients_[message.client].core;
      core.on_frame_received(message.sent.to, now_);
      core.on_response(message.sent.attempt, {outcome, status, {}, &load}, now_, actions_);
      perform_actions(message.client);
    });
  }

  time_point now_ = start;
  random_source random_;
  service_ref service_ = 0;
  std::vector<client> clients_;
  std::vector<server> replicas_;
  std::multimap<time_point, std::function<void()>> events_;
  actions actions_;
  std::vector<call_record> calls_;
  std::size_t unfinished_ = 0;
};

}  // namespace troupe::router::test
