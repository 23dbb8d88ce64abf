// The router's handlers for connection pool events: node changes, connection changes and incoming messages.
#include <algorithm>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include <troupe/detail/wire/call.hpp>

#include "router/router_actor.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"

namespace troupe::router {

namespace {

retry::attempt_outcome to_attempt_outcome(wire::execution_status ending) {
  switch (ending) {
    case wire::execution_status::rejected:
      return retry::attempt_outcome::rejected;
    case wire::execution_status::redirected:
      return retry::attempt_outcome::redirected;
    case wire::execution_status::executed:
      return retry::attempt_outcome::responded;
    case wire::execution_status::abandoned:
      return retry::attempt_outcome::lost;
  }
  return retry::attempt_outcome::responded;
}

}  // namespace

void router_actor::on_node_change(const router::node_view& view, time_point now) {
  std::vector<std::string_view> added_services;
  for (const auto& service : view.services)
    if (!core_.is_served_by(view.self, service.name)) added_services.push_back(service.name);
  core_.on_node_changed(view, now, actions_);
  run_actions();
  for (const auto service : added_services)
    if (core_.is_served_by(view.self, service))
      streams_.on_replica_added(service, view.self, core_.replica_count(service), now);
  if (view.status == router::node_status::draining) move_streams_off_draining_node(view.self.node, now);
}

// Moves the streams that are open or opening now. A stream that starts after the drain has begun is not
// moved: the router picks a draining node only if it has no alternative, so that stream would come straight
// back.
void router_actor::move_streams_off_draining_node(node_id node, time_point now) {
  for (const auto attempt : attempts_on(node))
    when_stream_is_open(attempt, node, now,
                        [this, attempt](time_point) { streams_.move_to_other_replica(attempt); });
}

void router_actor::when_stream_is_open(attempt_id attempt, node_id node, time_point now,
                                       const std::function<void(time_point)>& callback) {
  if (streams_.is_open(attempt, node)) return callback(now);
  if (!core_.is_in_flight(attempt, node)) return;
  if (!calls_[router::router_core::slot_of(router::router_core::call_of(attempt))]->response_stream) return;
  const auto check_again = [this, attempt, node, callback] {
    when_stream_is_open(attempt, node, runtime::now(), callback);
  };
  delayed_callbacks_.add({now + open_streams::check_interval, nullptr, check_again});
}

void router_actor::on_connection_up(node_id node, time_point now) {
  core_.on_link_up(node, now, actions_);
  run_actions();
}

void router_actor::on_connection_down(node_id node, const std::string& reason, time_point now) {
  core_.on_link_down(node, reason, now, actions_);
  run_actions();
  // Resume streams only after `core_` knows about the loss, so that it routes them to other nodes.
  streams_.on_connection_lost(node, reason, now);
}

void router_actor::on_congestion(node_id node, net::connection::owner::congestion state, time_point now) {
  const auto is_congested = state == net::connection::owner::congestion::started;
  core_.on_link_congested(
      node, is_congested ? router::router_core::congested::yes : router::router_core::congested::no, now,
      actions_);
  run_actions();
}

result<void> router_actor::on_response(node_id node, wire::message_ptr response, time_point now) {
  const auto parsed = wire::read_reply(*response);
  if (!parsed) return parsed.error();
  if (streams_.on_final_response(node, *parsed, response, now)) return {};
  router::attempt_response attempt_result;
  attempt_result.load = &parsed->load;
  attempt_result.from = node;
  if (const auto& failed = parsed->failed) {
    attempt_result.outcome = to_attempt_outcome(failed->status);
    attempt_result.code = failed->code;
    attempt_result.message = failed->message;
    attempt_result.owner = failed->owner;
    attempt_result.retry_after = failed->retry_after;
    attempt_result.advice = current_response_.advice = failed->advice;
    current_response_.is_message_public = failed->is_message_public;
    if (attempt_result.outcome == retry::attempt_outcome::responded) {
      current_response_.handler_error = error{attempt_result.code, std::string(attempt_result.message)};
      current_response_.details = wire::details_of(*failed);
    }
  }
  current_response_.message = std::move(response);
  current_response_.results = parsed->results;
  current_response_.node = node;
  current_response_.stream_credit = parsed->opens_stream ? parsed->stream_credit : 0;
  attempt_result.opens_stream = current_response_.stream_credit != 0 && !parsed->failed;
  core_.on_response(parsed->attempt, attempt_result, now, actions_);
  run_actions();
  current_response_.message.reset();
  current_response_.handler_error.reset();
  return {};
}

void router_actor::on_local_frame(wire::frame frame, time_point now) {
  auto opened = wire::open(std::move(frame), node_context_.connection_limits.frames);
  const auto self = node_context_.self.node();
  const auto handled = !opened ? opened.error()
                       : (*opened)->kind() == wire::frame_kind::reply
                           ? on_response(self, std::move(*opened), now)
                           : on_stream_message(self, std::move(*opened));
  if (!handled)
    node_context_.log->error("cannot process a response from a local service: {}", handled.error().message);
}

void router_actor::on_load_response(node_id node, const wire::load_response& response, time_point now) {
  if (const auto service = core_.find_service(response.service))
    core_.on_probe_response(node, *service, response.load, now);
}

// Called when a large response or stream item starts to arrive. Returns false, which discards the message, if
// its attempt has completed or if it exceeds the call's memory limit. Discarding it instead of pausing the
// connection leaves other calls and the keepalive unaffected.
bool router_actor::on_partial_message(node_id node, attempt_id attempt, std::size_t bytes, time_point now) {
  if (streams_.is_open(attempt, node)) return streams_.admit_partial(attempt, bytes);
  if (!core_.is_in_flight(attempt, node)) return false;
  const auto id = router::router_core::call_of(attempt);
  const auto admitted = calls_[router::router_core::slot_of(id)]->admit_partial(bytes);
  if (admitted) return true;
  // End the call as a cancellation, so that it does not count as a failure of the replica. Then replace
  // CANCELLED with the memory limit's error, which the caller receives.
  core_.cancel(id, now, actions_);
  for (auto& pending : actions_)
    if (auto* const finish_action = std::get_if<router::finish>(&pending);
        finish_action != nullptr && finish_action->call == id)
      finish_action->failure = admitted.error();
  run_actions();
  return false;
}

// --- Replaced connections -----------------------------------------------------------------------------

std::vector<attempt_id> router_actor::attempts_on(node_id node) const {
  auto attempts = core_.attempts_on(node);
  streams_.list_attempts(node, attempts);
  return attempts;
}

bool router_actor::is_in_flight(attempt_id attempt, node_id node) const {
  return core_.is_in_flight(attempt, node) || streams_.is_open(attempt, node);
}

void router_actor::on_connection_replaced(node_id node, const std::set<attempt_id>& attempts,
                                          duration time_left, time_point now) {
  constexpr duration max_window = 30s;
  const auto deadline = now + std::min(time_left / 2, max_window);
  for (const auto attempt : attempts)
    when_stream_is_open(attempt, node, now, [this, attempt, deadline](time_point time) {
      streams_.migrate(attempt, std::max(deadline - time, duration::zero()), time);
    });
}

void router_actor::on_attempts_stranded(node_id node, const std::set<attempt_id>& attempts, time_point now) {
  // The other calls keep waiting, because their only chance is that the old connection recovers.
  for (const auto attempt : attempts)
    if (core_.is_repeatable(attempt))
      core_.lose_attempt(attempt, node, "the connection went silent", now, actions_);
}

void router_actor::on_attempts_lost(node_id node, const std::set<attempt_id>& attempts,
                                    const std::string& reason, time_point now) {
  for (const auto attempt : attempts) core_.lose_attempt(attempt, node, reason, now, actions_);
  run_actions();
  for (const auto attempt : attempts) streams_.on_attempt_lost(attempt, node, reason, now);
}

}  // namespace troupe::router
