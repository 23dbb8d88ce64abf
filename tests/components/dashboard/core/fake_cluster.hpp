// A cluster whose counters a test controls, and which is polled in virtual time.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "dashboard/core/problem.hpp"
#include "dashboard/core/views.hpp"

namespace troupe::dashboard::test {

using nlohmann::json;
using strings = std::vector<std::string>;

struct fake_node {
  membership::member member;
  node_status status;
  std::optional<error> poll_error;
};

class fake_cluster {
 public:
  /// Adds the nodes `group`-1 to `group`-`count`, each of which hosts `service`.
  void add_nodes(const std::string& group, int count, const std::string& service) {
    for (int i = 1; i <= count; ++i) {
      const auto name = group + "-" + std::to_string(i);
      auto& added = nodes[name];
      added.member.id = {node_id{++last_id_}, epoch{1}};
      added.member.name = name;
      added.member.mode = membership::mode::ready;
      added.member.state_since = now;
      added.member.registration.services = {{.name = "troupe.Admin"}, {.name = service}};
      added.status.epoch = 1;
      added.status.uptime = 1h;
      added.status.hosted[service];
    }
  }

  /// Returns what `node` reports about its only service.
  hosted_service& hosted(const std::string& node) { return nodes.at(node).status.hosted.begin()->second; }

  /// Makes `node` execute `count` requests from the service `caller`.
  void serve(const std::string& node, double count, duration latency = 1ms, code status = code::ok,
             const std::string& caller = "") {
    method_totals one_call;
    one_call.record_duration(latency);
    call_counts calls;
    calls.by_code[static_cast<std::size_t>(status)] = count;
    for (std::size_t i = 0; i < calls.by_latency.size(); ++i)
      calls.by_latency[i] = count * static_cast<double>(one_call.bucket_counts[i]);
    auto& counters = hosted(node).counters;
    add(counters.totals.calls, calls);
    add(counters.methods["get"], calls);
    add(counters.callers[caller], {calls, count * to_seconds(latency)});
  }

  void set_state(const std::string& node, membership::state state, membership::event_kind kind) {
    auto& member = nodes.at(node).member;
    member.state = state;
    member.state_since = now;
    events_.push_back({.time = now, .kind = kind, .subject = member});
  }
  void kill(const std::string& node) {
    set_state(node, membership::state::dead, membership::event_kind::died);
  }
  void leave(const std::string& node) {
    set_state(node, membership::state::left, membership::event_kind::left);
  }
  /// Starts a new process for `node`, whose counters begin at zero.
  void restart(const std::string& node) {
    auto& restarted = nodes.at(node);
    restarted.status.epoch = ++restarted.member.id.epoch.value;
    restarted.status.uptime = 0s;
    restarted.status.actions.clear();
    hosted(node) = {};
    set_state(node, membership::state::alive, membership::event_kind::joined);
  }

  /// Polls the cluster for `length`, and calls `traffic` before each poll.
  void run(duration length) {
    for (const auto end = now + length; now < end;) {
      const auto interval = history.poll_interval();
      if (traffic) traffic();
      now += interval;
      poll_result poll{
          .time = now, .events = std::exchange(events_, {}), .connectivity_problem = connectivity_problem};
      for (auto& [name, node] : nodes) {
        node.status.uptime += interval;
        poll.members.push_back(node.member);
        if (node.member.state == membership::state::dead || node.member.state == membership::state::left)
          continue;
        poll.statuses.emplace(name, node.poll_error ? result<node_status>(*node.poll_error) : node.status);
      }
      history.add_poll(std::move(poll));
      problems.update(find_problems(history), now);
    }
  }

  result<std::string> render(const char* name,
                             const std::map<std::string, std::string>& parameters = {}) const {
    return render_view({history, problems, now, 0s, "test", "gateway"}, name, parameters);
  }
  json view(const char* name, const std::map<std::string, std::string>& parameters = {}) const {
    return json::parse(render(name, parameters).value());
  }
  strings problem_titles() const {
    strings titles;
    for (const auto& entry : problems.active()) titles.push_back(entry.title);
    return titles;
  }

  time_point now{1000h};
  std::map<std::string, fake_node> nodes;
  std::function<void()> traffic;
  std::string connectivity_problem;
  cluster_history history;
  problem_log problems;

 private:
  std::uint64_t last_id_ = 0;
  std::vector<membership::past_event> events_;
};

/// Three replicas of shop.Cart that have each served 50 requests per second for 20 s.
struct cart_cluster : fake_cluster {
  cart_cluster() {
    add_nodes("cart", 3, "shop.Cart");
    traffic = [this] { serve_evenly(); };
    run(20s);
  }
  void serve_evenly() {
    for (const auto* const node : {"cart-1", "cart-2", "cart-3"}) serve(node, 100);
  }
  /// Makes calls from `node` to shop.Cart fail without reaching a replica.
  void fail_calls(const std::string& node, double count) {
    nodes.at(node).status.called["shop.Cart"].counters.calls.by_code[static_cast<std::size_t>(
        code::unavailable)] += count;
  }
  void count_at_gateway(double count, code status, const char* reason, const char* service = "shop.Cart") {
    nodes.at("cart-1").status.gateway.requests[{"listen", service, "get", "200", status, reason}] += count;
  }
  json cart_view(const char* name) const { return view(name, {{"service", "shop.Cart"}}); }
};

}  // namespace troupe::dashboard::test
