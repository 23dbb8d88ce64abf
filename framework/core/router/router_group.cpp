#include "router/router_group.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "router/messages.hpp"
#include "router/shared_budgets.hpp"

namespace troupe::router {

namespace {

using view_result = result<router_actor::service_view>;

double recent_picks_of(const view_result& view) {
  if (!view) return -1;
  double picks = 0;
  for (const auto& candidate : view->replicas.candidates) picks += candidate.recent_picks;
  return picks;
}

view_result merge_views(std::vector<view_result> views) {
  auto& busiest = *std::ranges::max_element(views, {}, recent_picks_of);
  if (!busiest) return busiest;
  auto& candidates = busiest->replicas.candidates;
  std::map<node_id, std::size_t> positions;
  for (std::size_t i = 0; i < candidates.size(); ++i) positions.emplace(candidates[i].node, i);
  for (const auto& view : views) {
    if (!view || &view == &busiest) continue;
    for (const auto& part : view->replicas.candidates) {
      const auto [position, is_new] = positions.emplace(part.node, candidates.size());
      if (is_new) {
        candidates.push_back(part);
        continue;
      }
      candidates[position->second].in_flight += part.in_flight;
      candidates[position->second].recent_picks += part.recent_picks;
    }
  }
  if (const auto picks = recent_picks_of(busiest); picks > 0)
    for (auto& candidate : candidates) candidate.share = candidate.recent_picks / picks;
  return std::move(busiest);
}

}  // namespace

router_group::router_group(const runtime::node_context& context, const options& settings)
    : context_(context) {
  std::vector<const net::event_loop*> loops;
  while (loops.size() < context_.engine.loop_count()) loops.push_back(&context_.engine.loop(loops.size()));
  channel_ = std::make_shared<channel_impl>(loops);
  const auto make_budget = make_shared_budgets();
  for (std::size_t loop = 0; loop < loops.size(); ++loop)
    actors_.push_back(
        std::make_shared<router_actor>(context, context_.engine.loop(loop), settings, channel_, make_budget));
}

void router_group::start() {
  for (const auto& actor : actors_) {
    context_.engine.start(actor, context_.engine.loop(actor->loop_index()));
    addresses_.push_back(actor->address());
  }
}

void router_group::stop() {
  for (const auto& address : addresses_) runtime::send(address, messages::stop{});
  for (const auto& actor : actors_) actor->wait_for_exit();
}

void router_group::update_nodes(const std::vector<node_change>& changes) {
  for (const auto& actor : actors_) actor->update_nodes(changes);
}

void router_group::set_traffic_policies(std::shared_ptr<const rpc::traffic_policies> policies) {
  channel_->policies.replace(std::move(policies));
  for (const auto& actor : actors_) actor->update_nodes({});
}

// --- Introspection -------------------------------------------------------------------------------------

void router_group::explain(const std::string& service, std::optional<method_id> method,
                           std::optional<std::uint64_t> key, const std::string& declared_policy,
                           std::function<void(view_result)> on_result) {
  runtime::request_all(
      addresses_, messages::explain{service, method, key, declared_policy},
      [on_result = std::move(on_result)](auto views) { on_result(merge_views(std::move(views))); });
}

void router_group::find_call(const std::string& name, std::function<void(result<recent_call>)> on_result) {
  const auto parsed = parse_call_name(name);
  if (!parsed)
    return on_result(
        error{code::invalid_argument,
              "'" + name + "' is not a valid call id; use the id from the 'call:' line of an error"});
  if (parsed->caller != caller_tag(context_.self))
    return on_result(error{code::not_found, "call " + name + " was not made by node " + context_.name});
  const auto& address = addresses_[router_core::router_of(parsed->call) % addresses_.size()];
  runtime::request(
      address, messages::find_call{parsed->call}, [this, name, on_result = std::move(on_result)](auto call) {
        if (call) return on_result(*std::move(call));
        on_result(
            error{code::not_found,
                  "node " + context_.name + " has no record of call " + name +
                      "; the call may still be running, or newer calls may have evicted its record. Only "
                      "slow, retried and failed calls are recorded"});
      });
}

void router_group::list_calls(const router_actor::call_selector& selector,
                              std::function<void(std::vector<recent_call>)> on_result) {
  runtime::request_all(addresses_, messages::list_calls{selector},
                       [on_result = std::move(on_result)](auto lists) {
                         std::vector<recent_call> calls;
                         for (auto& list : lists) std::ranges::move(list, std::back_inserter(calls));
                         std::ranges::sort(calls, {}, [](const recent_call& call) {
                           return std::pair(call.started + call.elapsed, call.sequence);
                         });
                         on_result(std::move(calls));
                       });
}

void router_group::read_calls(const std::vector<std::uint64_t>& since, std::size_t max_count,
                              std::function<void(std::vector<std::vector<recent_call>>)> on_result) {
  std::vector<messages::list_calls> requests;
  for (const auto position : since)
    requests.push_back({[=](const recent_calls& history) { return history.since(position, max_count); }});
  runtime::request_each(addresses_, requests, std::move(on_result));
}

void router_group::open_tap(const tap& filter) {
  for (const auto& address : addresses_) runtime::send(address, messages::open_tap{filter});
}

void router_group::collect_stats(std::function<void(std::vector<router_actor::stats_snapshot>)> on_result) {
  runtime::request_all(addresses_, messages::get_stats{}, std::move(on_result));
}

// --- Runtime configuration -----------------------------------------------------------------------------

void router_group::set_policy(const std::string& service, const balancing::policy_factory& make_policy,
                              const std::vector<weight_setting>& weights,
                              std::function<void(result<void>)> on_applied) {
  std::vector<messages::set_policy> requests;
  while (requests.size() < actors_.size())
    if (!make_policy || !requests.emplace_back(messages::set_policy{service, make_policy(), weights}).policy)
      return on_applied(error{
          code::invalid_argument,
          "set_policy needs a function that returns a new policy, but the function or its result is null"});
  const std::lock_guard lock(command_mutex_);
  runtime::request_each(addresses_, std::move(requests),
                        [on_applied = std::move(on_applied)](const auto& results) {
                          on_applied(results.front());  // All routers have the same result.
                        });
}

}  // namespace troupe::router
