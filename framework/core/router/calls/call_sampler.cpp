#include "router/calls/call_sampler.hpp"

#include <algorithm>
#include <cmath>

#include "balancing/score.hpp"
#include "base/escape.hpp"
#include "router/calls/attempt.hpp"

namespace troupe::router {

namespace {

void record_attempt(recorded_attempt& entry, const call_state& call, std::size_t attempt,
                    const service_state& service, const node_table& nodes) {
  const attempt_state& state = call.states[attempt];
  entry.id = call.attempt(attempt);
  entry.record = call.records[attempt];
  const node_state* node = nodes.find(entry.record.node);
  entry.name = node != nullptr ? node->name : to_hex(entry.record.node.value);
  if (node != nullptr) entry.address = node->address;
  if (state.terms) {
    const bool has_metrics = !service.balancing.metrics.empty() || state.terms->back() != 0;
    entry.terms = balancing::describe_terms(service.balancing.weight, *state.terms,
                                            balancing::built_in_term_count + has_metrics);
  }
  entry.time_at_replica = state.time_at_replica;
  entry.hedge = state.hedge;
  entry.candidates = state.picked.candidates;
  entry.runner_up_score =
      std::isfinite(state.picked.runner_up_score) ? static_cast<double>(state.picked.runner_up_score) : 0;
}

}  // namespace

void capture_score_terms(call_state& call, std::size_t attempt, service_state& service) {
  if (attempt == 0 && !call.sampled) return;
  call.states[attempt].terms = service.replicas.terms_of(call.states[attempt].picked);
}

std::optional<recent_call::reason> reason_to_record(const call_state& call, attempt_id winner,
                                                    code failure_code, const service_state& service,
                                                    time_point now) {
  if (!winner && failure_code != code::cancelled) return recent_call::reason::failed;
  if (call.was_retried()) return recent_call::reason::retried;
  if (winner && call.records.back().code != code::ok) return recent_call::reason::error_response;
  if (!call.spec.resumption.empty()) return recent_call::reason::resumed;
  const duration p99 = service.replicas.round_trip(call.group()).p99;
  if (p99 > 0s && now - call.started > p99) return recent_call::reason::slow;
  if (call.sampled) return recent_call::reason::sampled;
  return std::nullopt;
}

void record_call(recent_calls& recent, recent_call::reason reason, const call_state& call, attempt_id winner,
                 const error& failure, const service_state& service, const node_table& nodes,
                 time_point now) {
  recent_call& entry = recent.add(reason);
  entry.id = call.id;
  entry.trace = call.spec.trace;
  entry.local_parent_span = call.spec.local_parent_span;
  entry.service = service.name;
  if (call.spec.method_name.empty())
    entry.method = std::to_string(call.spec.method.ordinal);
  else
    entry.method = call.spec.method_name;
  entry.policy = call.has_owner() ? rpc::owner_policy : service.policy->name();
  entry.subject = call.spec.subject();
  entry.idempotency = call.spec.traits.idempotency;
  entry.pinned = static_cast<bool>(call.spec.pinned_node);
  entry.started = call.started;
  entry.chain_age = call.started - std::min(call.spec.chain_started, call.started);
  entry.elapsed = now - call.started;
  entry.timeout = call.spec.deadline - call.started;
  entry.code = winner ? call.records[call_state::index_of(winner)].code : failure.code;
  // The message of a final rejection comes from the replica, and all others have been written or summarized
  // here.
  const bool is_foreign = !call.records.empty() && is_denial(call.records.back());
  entry.message = is_foreign ? summarize_message(failure.message) : failure.message;
  entry.was_retried = call.was_retried();
  entry.is_provisional = call.has_stream;
  entry.resumption = call.spec.resumption;
  // A new vector, or every entry would eventually have the capacity for the longest call.
  entry.attempts = std::vector<recorded_attempt>(call.records.size());
  for (std::size_t i = 0; i < entry.attempts.size(); ++i)
    record_attempt(entry.attempts[i], call, i, service, nodes);
}

}  // namespace troupe::router
