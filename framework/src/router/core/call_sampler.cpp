#include "router/core/call_sampler.hpp"

#include <cmath>

#include <troupe/balancing/score.hpp>

namespace troupe::router {

namespace {

void describe(recorded_attempt& into, const call_state& call, std::size_t attempt,
              const service_state& service, const node_table& nodes) {
  const attempt_state& state = call.states[attempt];
  into.id = call.attempt(attempt);
  into.record = call.records[attempt];
  if (const node_state* node = nodes.find(into.record.node)) {
    into.name = node->name;
    into.address = node->address;
  } else {
    into.name = to_hex(into.record.node.value);
    into.address.clear();
  }
  into.terms.clear();
  if (state.terms)
    for (std::size_t t = 0; t < balancing::score_term_count; ++t) {
      const auto which = static_cast<balancing::score_term>(t);
      into.terms.push_back({to_string(which), (*state.terms)[t], weight_of(service.balancing.weight, which)});
    }
  into.candidates = state.picked.candidates;
  into.runner_up_score =
      std::isfinite(state.picked.runner_up_score) ? static_cast<double>(state.picked.runner_up_score) : 0;
}

}  // namespace

void note_terms(call_state& call, std::size_t attempt, service_state& service) {
  if (attempt == 0 && !call.sampled) return;
  attempt_state& state = call.states[attempt];
  state.terms = service.replicas.terms_of(state.picked);
}

std::optional<recent_call::reason> worth_remembering(const call_state& call, attempt_id winner, code ended_as,
                                                     const service_state& service, time_point now) {
  if (!winner && ended_as != code::cancelled) return recent_call::reason::failed;
  if (call.records.size() > (call.bounced ? 2u : 1u)) return recent_call::reason::retried;
  if (winner && call.records.back().code != code::ok) return recent_call::reason::error_response;
  if (!call.spec.resumption.empty()) return recent_call::reason::resumed;
  const duration usual = service.replicas.p99_round_trip(call.group());
  if (usual > 0s && now - call.began > usual) return recent_call::reason::slow;
  if (call.sampled) return recent_call::reason::sampled;
  return std::nullopt;
}

void remember(recent_calls& kept, recent_call::reason why, const call_state& call, attempt_id winner,
              const error& failure, const service_state& service, const node_table& nodes, time_point now) {
  recent_call& into = kept.add(why);
  into.id = call.id;
  into.trace = call.spec.trace;
  into.service = service.name;
  if (call.spec.method_name.empty())
    into.method = std::to_string(call.spec.method.ordinal);
  else
    into.method = call.spec.method_name;
  into.policy = call.has_owner ? rpc::owner_policy : service.policy->name();
  into.idempotency = call.spec.traits.idempotency;
  into.pinned = static_cast<bool>(call.spec.pinned_node);
  into.started = call.began;
  into.chain_age = call.spec.chain_age;
  into.elapsed = now - call.began;
  into.timeout = call.spec.deadline - call.began;
  into.code = winner ? call.records[call_state::index_of(winner)].code : failure.code;
  into.message = failure.message;
  into.resumption = call.spec.resumption;
  into.attempt_count = call.records.size();
  if (into.attempt_storage.size() < into.attempt_count) into.attempt_storage.resize(into.attempt_count);
  for (std::size_t i = 0; i < into.attempt_count; ++i)
    describe(into.attempt_storage[i], call, i, service, nodes);
}

}  // namespace troupe::router
