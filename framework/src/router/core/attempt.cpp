#include "router/core/attempt.hpp"

#include <array>

#include "router/core/call_sampler.hpp"

namespace troupe::router {

std::optional<balancing::picked_replica> pick_replica(const call_state& call,
                                                      balancing::pick_args::reuse_policy tried,
                                                      service_state& service, random_source& random,
                                                      time_point now) {
  std::array<balancing::replica_index, call_state::attempts_recorded_max> before{};
  std::size_t count = 0;
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    // Where it bounced, nothing was tried: with what is known now, that may still be the best.
    if (call.records[i].outcome == retry::attempt_outcome::redirected) continue;
    if (is_replica_there(call.states[i], service)) before[count++] = call.states[i].picked.replica;
  }
  balancing::pick_args wanted;
  wanted.group = call.group();
  wanted.key = call.spec.affinity;
  wanted.pinned_node = call.spec.pinned_node;
  wanted.tried = {before.data(), count};
  if (!call.is_pinned()) wanted.subset = service.availability.only_with(call.method_key());
  wanted.reuse_tried = tried;
  return service.replicas.pick(*service.policy, wanted, random, now);
}

std::size_t begin_attempt(call_state& call, const balancing::picked_replica& picked, service_state& service,
                          time_point now) {
  const std::size_t attempt = call.open(picked, service.replicas.node_of(picked.replica), now);
  note_terms(call, attempt, service);  // before this one counts as in flight
  service.replicas.began(picked, now);
  // After one that bounced or was excused it is still the same request.
  const bool is_the_same =
      attempt > 0 && ((call.bounced && attempt == 1) || call.states[attempt - 1].excused);
  if (!call.is_pinned() && !is_the_same)
    service.throttle_for(call.spec).sent(call.spec.traits.criticality_or_normal(), now);
  return attempt;
}

void end_attempt(call_state& call, std::size_t attempt, balancing::outcome outcome,
                 const rpc::load_report* load, service_state& service, time_point now) {
  call.close(attempt, now);
  const balancing::picked_replica& picked = call.states[attempt].picked;
  balancing::attempt_result completion;
  completion.group = call.group();
  completion.started = call.records[attempt].started;
  completion.depth = picked.depth;
  completion.outcome = outcome;
  completion.load = load;
  completion.key = call.spec.affinity;
  service.replicas.ended(picked.replica, picked.generation, completion, now);
}

void note_overload(const call_state& call, std::size_t attempt, const attempt_response& said,
                   service_state& service, time_point now) {
  const bool overloaded =
      said.outcome == retry::attempt_outcome::rejected && said.code == code::resource_exhausted;
  if (overloaded && !call.is_pinned() && service.repeating.throttle)
    service.throttle_for(call.spec).refused(call.spec.traits.criticality_or_normal(),
                                            call.records[attempt].started, now);
  if (!is_replica_there(call.states[attempt], service)) return;
  rpc::load_report load = said.load != nullptr ? *said.load : rpc::load_report{};
  if (overloaded) load.flags = rpc::load_flag::overloaded;
  service.hedges.note(call.states[attempt].picked.replica, load, now);
}

balancing::outcome outcome_of(const attempt_response& said) {
  if (said.outcome == retry::attempt_outcome::redirected) return balancing::outcome::bounced;
  if (said.owner) return balancing::outcome::expired;  // not begun, and no fault of the replica's
  const bool executed = said.outcome == retry::attempt_outcome::responded;
  switch (said.code) {
    case code::unknown:
    case code::internal:
    case code::unavailable:
    case code::data_loss:
      return balancing::outcome::failure;
    case code::resource_exhausted:
      return executed ? balancing::outcome::error : balancing::outcome::overloaded;
    case code::deadline_exceeded:
      return executed ? balancing::outcome::error : balancing::outcome::expired;
    case code::ok:
    case code::cancelled:
      return executed ? balancing::outcome::success : balancing::outcome::failure;
    case code::invalid_argument:
    case code::not_found:
    case code::already_exists:
    case code::permission_denied:
    case code::failed_precondition:
    case code::aborted:
    case code::out_of_range:
    case code::unimplemented:
    case code::unauthenticated:
      break;
  }
  return executed ? balancing::outcome::error : balancing::outcome::failure;
}

bool will_be_back(const attempt_record& refused) {
  return refused.outcome == retry::attempt_outcome::rejected && refused.code == code::unavailable;
}

}  // namespace troupe::router
