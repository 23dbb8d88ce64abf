#include "monitoring/health_endpoints.hpp"

#include <algorithm>
#include <set>

#include <troupe/combinators.hpp>
#include <troupe/timer.hpp>

#include "base/admin_services.hpp"
#include "membership/gossip_actor.hpp"
#include "monitoring/metrics.hpp"
#include "node/admin/node_health.hpp"
#include "runtime/clock.hpp"

namespace troupe::monitoring {

namespace {

constexpr const char* metrics_content_type = "text/plain; version=0.0.4; charset=utf-8";
constexpr duration stuck_poll_interval = 10ms;

error event_loop_stuck() {
  return {code::unavailable, "this node's event loop is stuck; look for a handler that blocks it"};
}

error no_live_replica(const std::string& service) {
  return {code::not_found, "no live node serves '" + service + "'"};
}

}  // namespace

std::vector<std::string> live_service_names(const std::vector<membership::member>& members) {
  std::set<std::string> names;
  for (const auto& member : members)
    if (member.state == membership::state::alive)
      for (const auto& entry : member.registration.services)
        if (!is_admin_service(entry.name)) names.insert(entry.name);
  return {names.begin(), names.end()};
}

result<void> service_readiness(const std::vector<membership::member>& members, const std::string& service) {
  std::string reasons;
  for (const auto& member : members) {
    if (member.state != membership::state::alive) continue;
    for (const auto& entry : member.registration.services) {
      if (entry.name != service) continue;
      const bool is_node_ready = member.mode == membership::mode::ready;
      if (is_node_ready && !entry.stuck && entry.readiness == ready_state::ready) return {};
      const std::string reason(entry.stuck     ? "stuck"
                               : is_node_ready ? to_string(entry.readiness)
                                               : to_string(member.mode));
      if (reasons.find(reason) == std::string::npos) reasons += (reasons.empty() ? "" : " or ") + reason;
    }
  }
  return error{code::unavailable,
               "every live replica of " + service + " is " + reasons + "; see troupe members"};
}

bool health_endpoints::is_probe(std::string_view path) {
  return path == "/live" || path == "/ready" || path.starts_with("/live/") || path.starts_with("/ready/");
}

task<> health_endpoints::serve_probe(http::client_request& request, std::string_view path) {
  if (path == "/live") {
    const auto liveness = check_live(node_);
    co_return liveness ? request.send({200, R"({"status":"live"})"})
                       : send_unavailable(request, liveness.error());
  }
  const auto separator = path.find('/', 1);
  const std::string service(separator == std::string_view::npos ? "" : path.substr(separator + 1));
  if (path.ends_with('/'))
    co_return send_unavailable(request, {code::unavailable, "the path names no service"});
  const auto health = co_await check(path.starts_with("/live") ? condition::live : condition::ready, service);
  if (!health) co_return send_unavailable(request, health.error());
  request.send({200, R"({"status":"ready"})"});
}

task<> health_endpoints::serve_metrics(http::client_request& request) {
  constexpr std::size_t snapshot_bytes = 256u << 10;
  if (const auto liveness = check_live(node_); !liveness)
    co_return send_unavailable(request, liveness.error());
  if (const auto admitted = request.admit(http::request_kind::call, snapshot_bytes); !admitted)
    co_return request.fail(admitted.error());
  const auto pending = http::await_callback<node_snapshot>(std::bind_front(take_snapshot, std::ref(node_)));
  auto snapshot = co_await with_timeout(stuck_timeout(), pending).result();
  if (!snapshot) co_return send_unavailable(request, event_loop_stuck());
  auto render = [&node = node_, taken = *std::move(snapshot)] { return render_metrics(taken, node); };
  auto text = co_await request.run_on_pool(std::move(render));
  co_await request.compress_and_send({200, std::move(text), metrics_content_type});
}

duration health_endpoints::time_until_stuck() const { return node_.server().stuck_at() - runtime::now(); }

// The event loop gets at least 100 ms, even if it already looks stuck. It may only look that way because the
// whole process was paused.
duration health_endpoints::stuck_timeout() const { return std::max<duration>(time_until_stuck(), 100ms); }

void health_endpoints::send_unavailable(http::client_request& request, const error& reason) const {
  request.send(http::error_reply(error{
      code::unavailable, detail_ == error_detail_level::full ? reason.message : "the health check failed"}));
}

task<result<void>> health_endpoints::check(condition wanted, const std::string& service) {
  if (wanted == condition::ready && draining_.is_set())
    co_return error{code::unavailable, "node " + node_.shared->name + " is draining"};
  auto outcome = co_await with_timeout(stuck_timeout(), query_node(wanted, service)).result();
  if (!outcome) co_return event_loop_stuck();
  const result<void> health = *std::move(outcome);
  if (service.empty() || !is_visible_ || (!health && health.error().code == code::not_found))
    co_return health;
  // This may wait for a slow replica, which must not look like a stuck event loop.
  const bool is_visible = co_await is_visible_(service);
  if (!is_visible) co_return no_live_replica(service);
  co_return health;
}

task<result<void>> health_endpoints::query_node(condition wanted, const std::string& service) {
  // The first loop responds to the queries below even if another loop is stuck. `check` then times out here.
  while (time_until_stuck() < duration::zero()) co_await sleep(stuck_poll_interval);
  const auto view = co_await http::inspect_membership(node_);
  if (service.empty()) co_return check_ready(node_, view);
  if (!std::ranges::binary_search(live_service_names(view.members), service))
    co_return no_live_replica(service);
  co_return wanted == condition::live ? result<void>() : service_readiness(view.members, service);
}

}  // namespace troupe::monitoring
