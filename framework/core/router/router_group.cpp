#include "router/router_group.hpp"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "actors/gather.hpp"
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
    : engine_(context.engine) {
  std::vector<const net::event_loop*> loops;
  while (loops.size() < engine_.loop_count()) loops.push_back(&engine_.loop(loops.size()));
  channel_ = std::make_shared<channel_impl>(loops);
  const auto make_budget = make_shared_budgets();
  for (std::size_t loop = 0; loop < loops.size(); ++loop)
    actors_.push_back(
        std::make_shared<router_actor>(context, engine_.loop(loop), settings, channel_, make_budget));
}

void router_group::start() {
  for (const auto& actor : actors_) engine_.start(actor, engine_.loop(actor->loop_index()));
}

void router_group::stop() {
  for (const auto& actor : actors_) actor->stop();
  for (const auto& actor : actors_) actor->wait_for_exit();
}

void router_group::update_nodes(const std::vector<node_change>& changes) {
  ++membership_version_;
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
  runtime::gather<view_result>(
      actors_,
      [&](router_actor& actor, auto respond) {
        actor.explain(service, method, key, declared_policy, respond);
      },
      [on_result = std::move(on_result)](auto views) { on_result(merge_views(std::move(views))); });
}

void router_group::find_call(const std::string& name, std::function<void(result<recent_call>)> on_result) {
  // Any router can explain what is wrong with an invalid id.
  const auto parsed = parse_call_name(name);
  actors_[parsed ? router_core::router_of(parsed->call) % actors_.size() : 0]->find_call(
      name, std::move(on_result));
}

void router_group::list_calls(const router_actor::call_selector& selector,
                              std::function<void(std::vector<recent_call>)> on_result) {
  runtime::gather<std::vector<recent_call>>(
      actors_, [&](router_actor& actor, auto respond) { actor.list_calls(selector, respond); },
      [on_result = std::move(on_result)](auto lists) {
        std::vector<recent_call> calls;
        for (auto& list : lists) std::ranges::move(list, std::back_inserter(calls));
        std::ranges::sort(calls, {}, [](const recent_call& call) {
          return std::pair(call.started + call.elapsed, call.sequence);
        });
        on_result(std::move(calls));
      });
}

void router_group::open_tap(const tap& filter) {
  for (const auto& actor : actors_) actor->open_tap(filter);
}

void router_group::collect_stats(std::function<void(std::vector<router_actor::stats_snapshot>)> on_result) {
  runtime::gather<router_actor::stats_snapshot>(actors_, std::mem_fn(&router_actor::collect_stats),
                                                std::move(on_result));
}

// --- Runtime configuration -----------------------------------------------------------------------------

void router_group::apply_to_all(const std::function<void(router_actor&, status_callback)>& command,
                                status_callback on_applied) {
  const std::lock_guard lock(command_mutex_);
  runtime::gather<result<void>>(actors_, command, [on_applied = std::move(on_applied)](const auto& results) {
    on_applied(results.front());
  });
}

void router_group::set_options(const std::string& service, const service_options& overrides,
                               status_callback on_applied) {
  apply_to_all([&](router_actor& actor, auto respond) { actor.set_options(service, overrides, respond); },
               std::move(on_applied));
}

void router_group::set_policy(const std::string& service, const balancing::policy_factory& make_policy,
                              status_callback on_applied) {
  std::vector<std::unique_ptr<balancing::policy>> policies;
  while (policies.size() < actors_.size())
    if (!make_policy || !policies.emplace_back(make_policy()))
      return on_applied(error{
          code::invalid_argument,
          "set_policy needs a function that returns a new policy, but the function or its result is null"});
  apply_to_all(
      [&](router_actor& actor, auto respond) {
        actor.set_policy(service, std::move(policies[actor.loop_index()]), respond);
      },
      std::move(on_applied));
}

}  // namespace troupe::router
