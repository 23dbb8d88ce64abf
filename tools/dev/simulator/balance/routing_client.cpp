#include "routing_client.hpp"

#include <string>
#include <utility>

#include "baselines/dynamic_score.hpp"

namespace troupe::simulator {

routing_client::routing_client(const scenario& config, const policy_context& context, std::uint64_t seed,
                               client_host& host, time_point now)
    : scenario_(config),
      host_(host),
      zones_(context.zones),
      core_(make_router_options(context.settings).value(), {1 + context.router + 1'000'000}, "eu/a", seed,
            now),
      service_(core_.intern("sim.Service")),
      peers_(context.servers) {}

routing_client::pending_call& routing_client::pending_for(call_id call) {
  const auto slot = router::router_core::slot_of(call);
  if (slot >= pending_.size()) pending_.resize(slot + 1);
  return pending_[slot];
}

std::uint32_t routing_client::start_request(const client_request& request, time_point now) {
  const auto idempotency =
      scenario_.calls == calls::non_idempotent ? rpc::idempotency::none : rpc::idempotency::idempotent;
  router::call_spec spec;
  spec.service = service_;
  spec.method.ordinal = static_cast<std::uint16_t>(request.pick.method);
  spec.traits.idempotency = idempotency;
  spec.traits.is_long_poll = request.pick.is_long_poll;
  spec.deadline = request.deadline;
  spec.traits.criticality = request.criticality;
  spec.affinity = request.pick.key;
  spec.shedding_priority = request.shedding_priority;
  const auto call = core_.begin(spec, now, actions_);
  pending_for(call).ref = request.ref;
  execute_actions();
  return 0;
}

void routing_client::on_response(std::uint64_t tag, server_index server, const reply& response,
                                 time_point now) {
  if (response.load == nullptr) return;  // the server is down, so no response reaches the router
  core_.on_frame_received(id_of(server), now);
  router::attempt_response result;
  result.load = response.load;
  result.advice = response.advice;
  if (response.status == call_status::redirected) result.outcome = rpc::attempt_outcome::redirected;
  if (response.status == call_status::rejected)
    result.outcome = rpc::attempt_outcome::rejected, result.code = code::resource_exhausted;
  if (response.status == call_status::failure) result.code = code::internal, failed_attempt_ = {tag};
  core_.on_response({tag}, result, now, actions_);
  execute_actions();
  failed_attempt_ = {};
}

void routing_client::on_probe_response(server_index server, const rpc::load_report& load, time_point now) {
  core_.on_pong(id_of(server), now);  // A probe stands in for a ping.
  core_.on_probe_response(id_of(server), service_, load, now);
}

void routing_client::on_wake(time_point now) {
  core_.tick(now, actions_);
  execute_actions();
}

void routing_client::report_status(server_index server, router::node_status status, time_point now) {
  router::node_view view;
  view.self = {id_of(server), {peers_[server].epoch}};
  view.name = "server-" + std::to_string(server);
  view.zone = zones_.empty() || zones_[server] == proximity::same_zone ? "eu/a" : "us/b";
  view.status = status;
  view.services.push_back({"sim.Service", 100});
  core_.on_node_changed(view, now, actions_);
}

void routing_client::on_server_added(server_index server, time_point now) {
  if (std::exchange(peers_[server].is_member, true)) return;
  peers_[server].missed_keepalives = 0;
  report_status(server, router::node_status::serving, now);
  core_.on_link_up(id_of(server), now, actions_);
  execute_actions();
}

void routing_client::on_server_draining(server_index server, time_point now) {
  report_status(server, router::node_status::draining, now);
  execute_actions();
}

void routing_client::on_server_removed(server_index server, time_point now) {
  if (!std::exchange(peers_[server].is_member, false)) return;
  report_status(server, router::node_status::gone, now);
  ++peers_[server].epoch;
  execute_actions();
}

void routing_client::on_connection_changed(server_index server, bool is_up, time_point now) {
  if (is_up || !peers_[server].is_member) return;
  core_.on_link_down(id_of(server), "connection reset", now, actions_);
  execute_actions();
}

void routing_client::on_keepalive(server_index server, bool responded, time_point now) {
  peer& state = peers_[server];
  if (!state.is_member) return;
  state.missed_keepalives = responded ? 0 : state.missed_keepalives + 1;
  if (responded) core_.on_pong(id_of(server), now);
  if (state.missed_keepalives == keepalive_miss_limit)
    core_.on_keepalive_timeout(id_of(server), now, actions_);
  execute_actions();
}

void routing_client::execute_actions() {
  for (const auto& action : actions_) {
    if (const auto* send = std::get_if<router::send_attempt>(&action)) {
      pending_call& call = pending_for(send->call);
      call.last_server = index_of(send->to);
      call.attempts[(send->attempt.value & 15) - 1] =
          host_.send_attempt(call.ref, call.last_server, send->attempt.value,
                             send->number > 1 ? rpc::attempt_kind::subsequent : rpc::attempt_kind::first,
                             send->redirect_threshold);
    } else if (const auto* cancel = std::get_if<router::cancel_attempt>(&action)) {
      host_.cancel_attempt(pending_for(router::router_core::call_of(cancel->attempt))
                               .attempts[(cancel->attempt.value & 15) - 1]);
    } else if (const auto* probe_action = std::get_if<router::probe>(&action)) {
      host_.send_probe(index_of(probe_action->to), probe_action->method);
    } else if (const auto* ping = std::get_if<router::ping>(&action)) {
      host_.send_probe(index_of(ping->to), 0);
    } else if (const auto* completion = std::get_if<router::finish>(&action)) {
      const pending_call& call = pending_for(completion->call);
      const bool succeeded = completion->winner && completion->winner != failed_attempt_;
      const bool timed_out =
          !succeeded && !completion->winner && completion->failure.code == code::deadline_exceeded;
      host_.finish_request(call.ref,
                           succeeded   ? call_status::success
                           : timed_out ? call_status::timed_out
                                       : call_status::failure,
                           call.last_server);
    }
  }
  actions_.clear();
  host_.wake_at(core_.next_deadline());
}

}  // namespace troupe::simulator
