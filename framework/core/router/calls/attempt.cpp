#include "router/calls/attempt.hpp"

#include <array>

#include "router/calls/call_sampler.hpp"

namespace troupe::router {

namespace {

/// Returns true if the replica shed the request after its handler had started, for example at a semaphore.
bool was_shed_in_handler(const attempt_response& response) {
  return response.outcome == rpc::attempt_outcome::responded && response.code == code::resource_exhausted &&
         response.load != nullptr && response.load->has(rpc::load_flag::overloaded);
}

balancing::attempt_result result_of(const call_state& call, std::size_t attempt, balancing::outcome outcome,
                                    const rpc::load_report* load) {
  return {.group = call.group(),
          .started = call.records[attempt].started,
          .is_long_poll = call.states[attempt].picked.is_long_poll,
          .outcome = outcome,
          .load = load,
          .key = call.spec.affinity,
          .work = call.states[attempt].picked.work,
          .is_stream_load = call.spec.cost != rpc::no_cost};
}

/// Picks again while the replica's weight makes it decline a first attempt, and its group has an alternative.
std::optional<balancing::picked_replica> pick_by_weight(const call_state& call,
                                                        const balancing::pick_args& args,
                                                        service_state& service, random_source& random,
                                                        time_point now) {
  auto picked = service.replicas.pick(*service.policy, args, random, now);
  if (!service.split.has_reduced_weights() || !picked || !args.tried.empty()) return picked;
  std::vector<balancing::replica_index> declined;
  auto others = args;
  others.reuse_tried = balancing::pick_args::reuse_policy::no;
  while (service.split.declines(picked->replica, args.key, call.id)) {
    declined.push_back(picked->replica);
    others.tried = declined;
    const auto next = service.replicas.pick(*service.policy, others, random, now);
    if (!next || service.split.group_of(next->replica) != service.split.group_of(picked->replica) ||
        service.replicas.has_flag(next->replica, balancing::health_flag::draining) ||
        service.replicas.estimates(args.group).is_ejected(next->replica))
      break;
    picked = next;
  }
  return picked;
}

}  // namespace

std::uint32_t version_group_of(const call_state& call, const traffic_split& split) {
  return call.spec.affinity ? split.group_for_key(*call.spec.affinity) : split.group_for_call(call.id);
}

std::optional<balancing::picked_replica> pick_replica(const call_state& call,
                                                      balancing::pick_args::reuse_policy reuse,
                                                      service_state& service, random_source& random,
                                                      time_point now) {
  std::array<balancing::replica_index, call_state::max_recorded_attempts> tried;  // NOLINT(*-member-init)
  std::size_t count = 0;
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    // A replica that returned the request unexecuted because it was busier than expected (a redirect) may be
    // picked again. It may still be the best choice, even with the load that it reported.
    if (call.records[i].outcome == rpc::attempt_outcome::redirected) continue;
    if (is_replica_present(call.states[i], service)) tried[count++] = call.states[i].picked.replica;
  }
  balancing::pick_args args;
  args.group = call.group();
  args.key = call.spec.affinity;
  args.pinned_node = call.spec.pinned_node;
  args.tried = {tried.data(), count};
  if (!call.spec.pinned_node) args.subset = service.availability.replicas_with(call.method());
  args.reuse_tried = reuse;
  args.is_long_poll = call.spec.traits.is_long_poll;
  args.work = rpc::work_of(call.spec.cost);
  const bool is_split = !call.is_pinned() && service.split.is_active();
  if (is_split) {
    args.version_group = version_group_of(call, service.split);
    args.version_fits = service.split.fits_for(args.version_group);
  }
  auto picked = call.is_pinned() ? service.replicas.pick(*service.policy, args, random, now)
                                 : pick_by_weight(call, args, service, random, now);
  if (picked && (!service.availability.can_read(picked->replica, call.method()) ||
                 (is_split && service.split.should_wait(picked->replica, args.subset))))
    picked.reset();
  return picked;
}

std::size_t begin_attempt(call_state& call, const balancing::picked_replica& picked, service_state& service,
                          time_point now) {
  const std::size_t attempt = call.open_attempt(picked, service.replicas.node_of(picked.replica), now);
  capture_score_terms(call, attempt, service);  // first, because `on_attempt_start` changes the score
  service.replicas.on_attempt_start(picked, now);
  // The client-side throttle does not count this attempt as a new request if a busy replica returned the
  // previous attempt unexecuted (a redirect), or if the previous attempt did not count toward `max_attempts`
  // (for example, because the replica was restarting).
  const bool is_continuation =
      attempt > 0 && ((call.redirected && attempt == 1) || call.states[attempt - 1].exempt);
  if (!call.is_pinned() && !is_continuation)
    service.throttle_for(call).on_sent(call.spec.traits.criticality_or_normal(), now);
  return attempt;
}

void end_attempt(call_state& call, std::size_t attempt, balancing::outcome outcome,
                 const rpc::load_report* load, service_state& service, time_point now) {
  call.close_attempt(attempt, now);
  if (load != nullptr) call.states[attempt].time_at_replica = load->spent;
  const balancing::picked_replica& picked = call.states[attempt].picked;
  service.replicas.on_attempt_end(picked.replica, picked.generation, result_of(call, attempt, outcome, load),
                                  now);
}

void end_stream(const call_state& call, std::size_t attempt, const attempt_response& ending,
                service_state& service, time_point now) {
  if (!is_replica_present(call.states[attempt], service)) return;
  const auto outcome = ending.outcome == rpc::attempt_outcome::responded ? classify_response(ending)
                                                                         : balancing::outcome::lost;
  auto result = result_of(call, attempt, outcome, ending.load);
  result.stream_items = ending.stream_items;
  result.opened = call.records[attempt].ended;
  service.replicas.on_stream_end(call.states[attempt].picked.replica, result, now);
}

void record_overload(const call_state& call, std::size_t attempt, const attempt_response& response,
                     service_state& service, time_point now) {
  // A request that is shed for one contended lock, in its handler or before it, does not count. The other
  // calls to the method may not need that lock.
  const bool is_for_one_lock = response.load != nullptr && response.load->has(rpc::load_flag::shed) &&
                               !response.load->has(rpc::load_flag::overloaded);
  const bool overloaded = response.outcome == rpc::attempt_outcome::rejected && !is_for_one_lock &&
                          response.code == code::resource_exhausted && !response.is_final &&
                          response.retry_after == duration::zero();
  if (overloaded && !call.is_pinned() && service.retry_options.throttle)
    service.record_rejection(call, call.records[attempt].started, now);
  if (!is_replica_present(call.states[attempt], service)) return;
  static constexpr rpc::load_report unknown_load{}, overload{.flags = rpc::load_flag::overloaded};
  const auto& load = overloaded ? overload : response.load != nullptr ? *response.load : unknown_load;
  const attempt_state& state = call.states[attempt];
  service.hedges.record_load(state.picked.replica, load, now);
  if (response.outcome == rpc::attempt_outcome::responded && !state.has_stalled)
    service.hedges.record_response({call.method_index, state.picked.replica});
}

balancing::outcome classify_response(const attempt_response& response) {
  if (response.outcome == rpc::attempt_outcome::redirected) return balancing::outcome::redirected;
  if (response.opens_stream) return balancing::outcome::opened;
  if (response.retry_after > duration::zero()) return balancing::outcome::rate_limited;
  // The replica does not own the virtual actor. Like an expired request, that is not a failure of the
  // replica.
  if (response.owner) return balancing::outcome::expired;
  // A final rejection, such as a denial, is as deliberate as a handler's error.
  const bool is_deliberate = response.outcome == rpc::attempt_outcome::responded || response.is_final;
  switch (response.code) {
    case code::unknown:
    case code::internal:
    case code::unavailable:
    case code::data_loss:
      return balancing::outcome::failure;
    case code::resource_exhausted:
      return is_deliberate && !was_shed_in_handler(response) ? balancing::outcome::error
                                                             : balancing::outcome::overloaded;
    case code::deadline_exceeded:
      return is_deliberate ? balancing::outcome::error : balancing::outcome::expired;
    case code::ok:
    case code::cancelled:
      return is_deliberate ? balancing::outcome::success : balancing::outcome::failure;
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
  return is_deliberate ? balancing::outcome::error : balancing::outcome::failure;
}

}  // namespace troupe::router
