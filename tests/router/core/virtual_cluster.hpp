// A small cluster in virtual time for tests of replica selection: real routers, and replicas that are
// modelled as FIFO queues with one worker and no admission control.
//
// Unlike the simulator's scenarios, it has application errors, bursts, and links that come up one by one.
#pragma once

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include <troupe/base/hash.hpp>

#include "parts_fixture.hpp"
#include "router/core/router_core.hpp"

namespace troupe::router::test {

/// Calls of one kind: a Poisson process from `begin` to `end`, and `burst` calls at `begin`.
struct call_flow {
  double rate = 0;  // calls per second
  int burst = 0;
  duration begin{0}, end{0};
  duration work{0};  // occupies the worker
  duration wait{0};  // follows the work, with the handler suspended
  duration timeout = 2s;
  std::uint16_t method = 0;
  rpc::idempotency idempotency = rpc::idempotency::idempotent;
  std::uint32_t first_key = 0, keys = 0;  // affinity keys; none if `keys` is 0
  troupe::code code = code::ok;           // the response of a healthy replica
};

/// How one replica misbehaves from `begin` to `end`. The default is a healthy replica.
struct replica_fault {
  troupe::code code = code::ok;  // returned without any work
  double share = 1;              // of the calls that get `code`
  double work_factor = 1, wait_factor = 1;
  duration begin{0}, end = 24h;
  duration connect_time{0};  // in addition to the normal 0.5 to 5 ms
};

struct call_record {
  call_flow flow;
  std::uint64_t key = 0;
  duration sent{0}, latency{0};
  std::size_t replica = 0;  // of the last attempt
  bool failed = false;      // it did not get the response of a healthy replica
};

class virtual_cluster {
 public:
  /// One replica for each element of `faults`. The routers are new: they have no links and no statistics.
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
        clients_.back().core->node_changed(view_of(number), now_, actions_);
    }
  }

  /// Runs until every call has completed. Call it once.
  void run(const std::vector<call_flow>& flows) {
    for (const call_flow& flow : flows) {
      const auto send = [this, &flow] { begin_call(flow); };
      for (int i = 0; i < flow.burst; ++i) after(flow.begin + i * 20us, send);
      for (duration time = flow.begin;
           flow.rate > 0 && (time += from_seconds(random_.exponential(1 / flow.rate))) < flow.end;)
        after(time, send);
      unfinished_ = events_.size();
    }
    while (unfinished_ > 0) {
      const auto event = events_.extract(events_.begin());
      now_ = event.key();
      event.mapped()();
    }
  }

  const std::vector<call_record>& calls() const { return calls_; }

  /// The share of the calls sent from `begin` to `end` that satisfy `predicate`.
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
  /// The share of the calls that went to another replica than most calls with the same key.
  double moved_share() const {
    std::map<std::uint64_t, std::vector<int>> counts;  // by key and replica
    for (const call_record& call : calls_)
      ++counts.try_emplace(call.key, replicas_.size()).first->second[call.replica];
    double at_owner = 0;
    for (const auto& entry : counts) at_owner += *std::max_element(entry.second.begin(), entry.second.end());
    return 1 - at_owner / static_cast<double>(calls_.size());
  }
  /// True if any router has ever ejected a replica.
  bool has_ejected() const {
    return std::any_of(clients_.begin(), clients_.end(), [&](const client& caller) {
      return caller.core->accounts(now_).front().ejections > 0;
    });
  }

 private:
  static constexpr duration one_way = 100us;
  static constexpr time_point start{1000s};

  struct client {
    std::unique_ptr<router_core> core;
    std::map<std::uint64_t, std::size_t> records;  // by call id
    time_point timer = never;
  };
  struct request {
    std::size_t client = 0, record = 0;
    send_attempt sent;
    time_point arrived{};
  };
  struct server {
    replica_fault fault;
    std::vector<std::uint32_t> in_flight;  // by client
    std::deque<request> queue;             // the first one is executing
    std::uint32_t suspended = 0;
    double work_sum = 0, work_count = 0;  // decaying, over about 20 requests
    time_point last_work{};
  };

  void after(duration delay, std::function<void()> event) { events_.emplace(now_ + delay, std::move(event)); }
  static std::size_t index_of(node_id node) { return node.value - node_number(0).value; }

  void begin_call(const call_flow& flow) {
    const std::size_t index = random_.below(static_cast<std::uint32_t>(clients_.size()));
    call_record record{.flow = flow, .sent = now_ - start};
    call_spec spec{.service = service_, .deadline = now_ + flow.timeout};
    spec.method.ordinal = flow.method;
    spec.traits.idempotency = flow.idempotency;
    if (flow.keys > 0) spec.affinity = record.key = mix(flow.first_key + random_.below(flow.keys) + 1);
    clients_[index].records[clients_[index].core->begin(spec, now_, actions_).value] = calls_.size();
    calls_.push_back(record);
    perform_actions(index);
  }

  void perform_actions(std::size_t index) {
    client& caller = clients_[index];
    for (const action& next : std::exchange(actions_, {})) {
      if (const auto* sent = std::get_if<send_attempt>(&next)) {
        const request message{index, caller.records.at(sent->call.value), *sent, now_ + one_way};
        calls_[message.record].replica = index_of(sent->to);
        after(one_way, [this, message] { receive(message); });
      } else if (const auto* done = std::get_if<finish>(&next)) {
        call_record& record = calls_[caller.records.at(done->call.value)];
        record.latency = now_ - start - record.sent;
        record.failed =
            !done->winner ||
            caller.core->history(done->call)[call_state::index_of(done->winner)].code != record.flow.code;
        --unfinished_;
      } else if (const auto* dialled = std::get_if<dial>(&next)) {
        connect(index, dialled->to);
      } else if (const auto* probed = std::get_if<probe>(&next)) {
        after(one_way, [this, index, node = probed->to] { answer_probe(index, node); });
      }
    }
    if (caller.core->next_deadline() >= caller.timer) return;
    caller.timer = std::max(caller.core->next_deadline(), now_);
    after(caller.timer - now_, [this, index] {
      if (clients_[index].timer > now_) return;
      clients_[index].timer = never;
      clients_[index].core->tick(now_, actions_);
      perform_actions(index);
    });
  }

  void connect(std::size_t index, node_id node) {
    const duration usual = from_seconds(random_.between(.0005, .005));
    after(usual + replicas_[index_of(node)].fault.connect_time, [this, index, node] {
      clients_[index].core->link_up(node, now_, actions_);
      perform_actions(index);
    });
  }

  rpc::load_report load_of(const server& replica, std::size_t index) const {
    const bool measured = replica.work_count > 0;
    return {.in_flight = static_cast<std::uint32_t>(replica.queue.size()) + replica.suspended,
            .suspended = replica.suspended,
            .yours = replica.in_flight[index],
            .workers = 1,
            .limit = 10'000,
            .service_time = measured ? from_seconds(replica.work_sum / replica.work_count) : 0s,
            .service_age = measured && replica.queue.empty() ? now_ - replica.last_work : 0s};
  }

  void answer_probe(std::size_t index, node_id node) {
    after(one_way, [this, index, node, load = load_of(replicas_[index_of(node)], index)] {
      clients_[index].core->heard_from(node, now_);
      clients_[index].core->load_told(node, service_, load, now_);
    });
  }

  void receive(const request& message) {
    server& replica = replicas_[index_of(message.sent.to)];
    const std::uint32_t limit = message.sent.redirect_threshold;
    if (limit > 0 && replica.queue.size() > 1 && replica.queue.size() >= limit)
      return respond(message, retry::attempt_outcome::redirected, code::unavailable,
                     load_of(replica, message.client));
    ++replica.in_flight[message.client];
    replica.queue.push_back(message);
    if (replica.queue.size() == 1) execute_next(replica);
  }

  void execute_next(server& replica) {
    const request message = replica.queue.front();
    const call_flow& flow = calls_[message.record].flow;
    const bool faulty = now_ - start >= replica.fault.begin && now_ - start < replica.fault.end;
    const replica_fault fault = faulty ? replica.fault : replica_fault{};
    const bool fails = fault.code != code::ok && random_.uniform() < fault.share;
    const rpc::time_spent spent{
        .waited = now_ - message.arrived,
        .worked = 20us + from_seconds(fails ? 0 : to_seconds(flow.work) * fault.work_factor),
        .awaited = from_seconds(fails ? 0 : to_seconds(flow.wait) * fault.wait_factor)};
    after(spent.worked, [this, &replica, message, spent, status = fails ? fault.code : flow.code] {
      replica.work_sum = .95 * replica.work_sum + to_seconds(spent.worked);
      replica.work_count = .95 * replica.work_count + 1;
      replica.last_work = now_;
      replica.queue.pop_front();
      ++replica.suspended;
      after(spent.awaited, [this, &replica, message, spent, status] {
        rpc::load_report load = load_of(replica, message.client);
        load.suspended = --replica.suspended;
        load.spent = spent;
        --replica.in_flight[message.client];
        respond(message, retry::attempt_outcome::responded, status, load);
      });
      if (!replica.queue.empty()) execute_next(replica);
    });
  }

  void respond(const request& message, retry::attempt_outcome fate, troupe::code status,
               const rpc::load_report& load) {
    after(one_way, [this, message, fate, status, load] {
      router_core& core = *clients_[message.client].core;
      core.heard_from(message.sent.to, now_);
      core.answered(message.sent.attempt, {fate, status, {}, &load}, now_, actions_);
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
