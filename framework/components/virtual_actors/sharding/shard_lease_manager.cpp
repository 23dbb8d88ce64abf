#include "virtual_actors/sharding/shard_lease_manager.hpp"

#include <utility>

namespace troupe::sharding {

namespace {

constexpr duration max_leave_window = 1s;

/// Returns how long a shard's handoff to another replica waits for the shard's running calls, before it gives
/// up and admits new calls again. The wait is bounded because the running calls may depend on calls that the
/// handoff is blocking. The wait quadruples with each attempt, up to 400 ms for rebalancing, or 6.4 s if the
/// replica must hand off all of its shards.
duration closing_timeout(unsigned reopen_count, bool is_urgent) {
  return 25ms * (1 << 2 * std::min(reopen_count, is_urgent ? 4u : 2u));
}
duration reopen_duration(unsigned reopen_count, bool is_urgent) {
  return 250ms * (1 << std::min(reopen_count, is_urgent ? 0u : 4u));
}

}  // namespace

shard_lease_manager::shard_lease_manager(node_id self, std::uint64_t generation, actor_options settings,
                                         std::uint32_t shards, state_versions versions)
    : self_(self),
      generation_(generation),
      settings_(std::move(settings)),
      versions_(versions),
      watch_(self),
      prober_(self),
      target_owners_(shards),
      placement_(shards),
      shard_states_(shards),
      highest_terms_(shards) {
  directory_.shards.resize(shards);
}

// --- Inputs --------------------------------------------------------------------------------------------

void shard_lease_manager::update_membership(membership_snapshot snapshot, time_point now) {
  watch_.record_losses(membership_, snapshot, now);
  membership_ = std::move(snapshot);
  const auto previous = std::exchange(unready_since_, {});
  for (const auto& [node, member] : membership_.members)
    if (member.readiness == ready_state::not_ready)
      unready_since_[node] = previous.contains(node) ? previous.at(node) : now;
  watch_.update(directory_, membership_);
  target_owners_ = find_target_owners(directory_);
}

std::vector<shard> shard_lease_manager::update_directory(directory stored, time_point request_started,
                                                         time_point now) {
  TROUPE_INVARIANT(stored.shards.size() == shard_states_.size());
  const bool enrolled = is_enrolled_in(stored);
  if (enrolled && !is_enrolled()) enrolled_at_ = now;
  if (enrolled != is_enrolled()) evicted_at_ = enrolled ? std::nullopt : std::optional(now);
  const bool placement_changed = stored.eligible_nodes() != directory_.eligible_nodes();
  if (announces_rollback(stored)) must_announce_rollback_ = false;
  last_rollback_ = std::max(last_rollback_.value_or(0), stored.last_rollback);
  directory_ = std::move(stored);
  if (placement_changed)
    placement_ = place_shards(directory_.eligible_nodes(), static_cast<std::uint32_t>(shard_states_.size()));
  target_owners_ = find_target_owners(directory_);
  std::erase_if(called_methods_, [&](const auto& call) {
    const auto& assignment = directory_.shards[call.first];
    return assignment.required_method == call.second || !lacks_method(assignment.owner, call.second);
  });
  renew_lease(request_started);
  watch_.update(directory_, membership_);
  if (!enrolled) prober_.adopt_verdicts(directory_);
  is_unreachable_ = directory_.is_unreachable(self_);

  std::vector<shard> lost_shards;
  std::int64_t shards_to_move = 0;
  for (shard shard_id = 0; shard_id < shard_states_.size(); ++shard_id) {
    const auto& assignment = directory_.shards[shard_id];
    observe_term(shard_id, assignment.term);
    const term local_term = enrolled && assignment.owner == self_ ? assignment.term : 0;
    shards_to_move += local_term != 0 && target_owners_[shard_id] != self_;
    if (local_term == shard_states_[shard_id].term) continue;
    if (shard_states_[shard_id].term != 0) lost_shards.push_back(shard_id);
    const bool must_wait = assignment.lease_remaining > 0s;
    shard_states_[shard_id] = {
        .term = local_term,
        .usable_at = must_wait ? now + assignment.lease_remaining * 11 / 10 : time_point{}};
  }
  if (placement_changed) {
    const auto window = must_hand_off_all() ? std::min(settings_.rebalance_window, max_leave_window)
                                            : settings_.rebalance_window;
    move_interval_ = window / std::max<std::int64_t>(shards_to_move, 1);
    next_move_ = now;
  }
  return lost_shards;
}

void shard_lease_manager::observe_redirect(node_id owner) {
  if (const auto* const listed = directory_.find(owner)) prober_.request_probe(listed->id);
}

void shard_lease_manager::observe_term(shard shard_id, term saved_term) {
  constexpr term max_term = term{1} << 63;  // a corrupt row must not make the terms wrap around
  if (saved_term < max_term) highest_terms_[shard_id] = std::max(highest_terms_[shard_id], saved_term);
}

bool shard_lease_manager::record_rollback(time_point now) {
  // A restored directory may name this replica as the owner of a shard whose real owner still has a lease.
  paused_until_ = now + settings_.lease * 11 / 10;
  return !std::exchange(must_announce_rollback_, true);
}

void shard_lease_manager::leave() {
  is_leaving_ = true;
  for (auto& state : shard_states_) state.next_transition = {};
}

// --- Decisions -----------------------------------------------------------------------------------------

std::optional<directory> shard_lease_manager::propose_directory(time_point now,
                                                                std::uint64_t wall_micros) const {
  auto proposed = directory_;
  apply_local_changes(proposed, now, wall_micros);
  update_required_methods(proposed);
  proposed.assign(find_target_owners(proposed), wall_micros);
  raise_outdated_terms(proposed);
  if (must_announce_rollback_) proposed.last_rollback = std::max(last_rollback_.value_or(0) + 1, wall_micros);
  return proposed != directory_ ? std::optional(std::move(proposed)) : std::nullopt;
}

bool shard_lease_manager::lacks_method(node_id node, std::uint64_t method) const {
  const auto* const member = membership_.find(node);
  return method != 0 && member != nullptr && member->methods.lacks(method);
}

void shard_lease_manager::update_required_methods(directory& proposed) const {
  for (auto& assignment : proposed.shards) {
    if (assignment.required_method == 0 || assignment.owner != self_) continue;
    const auto lacking = std::ranges::count_if(proposed.replicas, [&](const replica& listed) {
      return lacks_method(listed.id.node, assignment.required_method);
    });
    if (lacking == 0 || lacking == std::ssize(proposed.replicas)) assignment.required_method = 0;
  }
  if (is_enrolled())
    for (const auto& [shard_id, method] : called_methods_) proposed.shards[shard_id].required_method = method;
}

std::vector<node_id> shard_lease_manager::find_target_owners(const directory& listed) const {
  const auto nodes = listed.eligible_nodes();
  auto owners = nodes == directory_.eligible_nodes()
                    ? placement_
                    : place_shards(nodes, static_cast<std::uint32_t>(placement_.size()));
  for (shard shard_id = 0; shard_id < owners.size(); ++shard_id) {
    const auto method = listed.shards[shard_id].required_method;
    if (method == 0 || !lacks_method(owners[shard_id], method)) continue;
    double best_score = 0;
    for (const auto& candidate : nodes)
      if (const auto score = rendezvous_score(candidate, shard_id);
          score > best_score && !lacks_method(candidate.node, method))
        owners[shard_id] = candidate.node, best_score = score;
  }
  return owners;
}

// An owner whose term is below the term in an actor's row cannot load that actor. The compare-and-set on the
// directory succeeds only if no other replica has taken over the shard, so raising the term is safe.
void shard_lease_manager::raise_outdated_terms(directory& proposed) const {
  for (shard shard_id = 0; shard_id < highest_terms_.size(); ++shard_id)
    if (auto& assignment = proposed.shards[shard_id];
        assignment.owner && assignment.term < highest_terms_[shard_id])
      assignment.term = highest_terms_[shard_id] + 1;
}

void shard_lease_manager::apply_local_changes(directory& proposed, time_point now,
                                              std::uint64_t wall_micros) const {
  if (!is_enrolled()) {
    if (!may_enroll(now)) return;
    const auto& local = *membership_.find(self_);
    // Remove the entry that an earlier instance of this replica may have left in the shard directory.
    if (const auto* const earlier = proposed.find(self_))
      proposed.evict(self_, has_died(*earlier), wall_micros);
    // A replica that returns was only paused or cut off, which ends the series of deaths.
    for (auto& assignment : proposed.shards)
      if (evicted_at_ && assignment.previous_owner == self_ &&
          assignment.last_death == assignment.settled_term)
        assignment.last_death = assignment.previous_death = 0;
    proposed.replicas.push_back({{self_, local.epoch},
                                 generation_,
                                 local.name,
                                 local.weight,
                                 settings_.lease,
                                 proposed.free_heartbeat_slot(),
                                 versions_.current});
    proposed.min_version = std::max(proposed.min_version, versions_.min);
  }
  for (shard shard_id = 0; shard_id < shard_states_.size(); ++shard_id) {
    if (shard_states_[shard_id].phase == phase::released) proposed.release(shard_id);
    if (!shard_states_[shard_id].is_settled) proposed.shards[shard_id].unsettle(wall_micros);
  }
  for (const auto& other : directory_.replicas)
    if (other.id.node != self_ && should_evict(other))
      proposed.evict(other.id.node, has_died(other), wall_micros);
  report_unreachable_replicas(proposed);
  if (!is_leaving_) return;
  for (auto& enrolled : proposed.replicas)
    if (enrolled.id.node == self_) enrolled.weight = 0;
  if (std::ranges::count(proposed.shards, self_, &shard_assignment::owner) == 0)
    proposed.evict(self_, false, wall_micros);
}

void shard_lease_manager::report_unreachable_replicas(directory& proposed) const {
  for (auto& other : proposed.replicas) {
    auto& reporters = other.unreachable_from;
    if (is_leaving_ || !prober_.is_unreachable(other.id))
      std::erase(reporters, self_);
    else if (std::ranges::find(reporters, self_) == reporters.end())
      reporters.push_back(self_);
  }
}

bool shard_lease_manager::has_died(const replica& evicted) const {
  const auto* const member = membership_.find(evicted.id.node);
  return evicted.weight > 0 &&
         (member == nullptr || member->epoch != evicted.id.epoch || member->state == member_state::suspect ||
          member->state == member_state::dead);
}

bool shard_lease_manager::may_enroll(time_point now) const {
  const auto* const local = membership_.find(self_);
  if (is_leaving_ || local == nullptr || local->weight == 0) return false;
  if (!store_.can_write || waits_for_other_replica() || versions_.current < directory_.min_version)
    return false;
  // After an eviction, do not take shards from other replicas while the cause may still be present.
  return !evicted_at_ || (now >= *evicted_at_ + 1s && (store_.is_stable || directory_.replicas.empty()));
}

bool shard_lease_manager::should_evict(const replica& other) const {
  if (membership_.has_exited(other.id)) return true;
  if (const auto* const watched = watch_.find(other.id)) {
    const bool is_dead = watched->state == member_state::dead;
    // If the two sides of a partition are equally large, the side that writes the directory first wins.
    if (is_dead && watch_.sides().reachable >= watch_.sides().lost) return true;
    return (is_dead || !watched->state || membership_.isolated) && has_stopped(*watched);
  }
  // Evict a replica that cannot write only if this one has written since. If the store is down for all
  // replicas, moving shards would not help.
  const auto unready = unready_since_.find(other.id.node);
  return unready != unready_since_.end() && store_.is_stable &&
         store_.last_heartbeat_started >= unready->second;
}

const replica* shard_lease_manager::find_outdated_replica() const {
  for (const auto& other : directory_.replicas)
    if (other.state_version < versions_.min && other.id.node != self_ && !should_evict(other)) return &other;
  return nullptr;
}

// Missing heartbeats prove nothing while the store is failing.
bool shard_lease_manager::has_stopped(const watched_replica& watched) const {
  return store_.is_stable && watched.is_silent();
}

bool shard_lease_manager::should_move(shard shard_id) const {
  return shard_states_[shard_id].term != 0 && target_owners_[shard_id] != self_ &&
         (must_hand_off_all() || (membership_.is_alive(target_owners_[shard_id]) &&
                                  !unready_since_.contains(target_owners_[shard_id])));
}

bool shard_lease_manager::pace_handoffs(time_point now, const std::function<bool(shard)>& has_actors) {
  bool has_pending_moves = false;
  for (shard shard_id = 0; shard_id < shard_states_.size(); ++shard_id) {
    auto& state = shard_states_[shard_id];
    if (state.phase == phase::closing && now >= state.next_transition) {
      state.phase = phase::open;
      state.next_transition = now + reopen_duration(state.reopen_count++, must_hand_off_all());
    }
    if (state.phase == phase::open && !should_move(shard_id)) continue;
    has_pending_moves = true;
    if (state.phase != phase::open || now < std::max(state.usable_at, state.next_transition)) continue;
    const bool does_call_wait = lacks_method(self_, directory_.shards[shard_id].required_method);
    if (has_actors(shard_id) && !does_call_wait) {
      if (now < next_move_) continue;
      next_move_ += move_interval_;
    }
    state.phase = phase::closing;
    state.next_transition = now + closing_timeout(state.reopen_count, must_hand_off_all());
  }
  if (!has_pending_moves) next_move_ = now;
  return has_pending_moves;
}

void shard_lease_manager::release(shard shard_id, bool is_settled) {
  TROUPE_INVARIANT(shard_states_[shard_id].term != 0);
  shard_states_[shard_id].phase = phase::released;
  shard_states_[shard_id].is_settled = is_settled;
}

std::optional<identity> shard_lease_manager::start_probe(time_point now) {
  if (!is_enrolled() || is_leaving_) return std::nullopt;
  return prober_.start_probe(directory_, membership_, now);
}

// --- Queries -------------------------------------------------------------------------------------------

bool shard_lease_manager::is_enrolled_in(const directory& candidate) const {
  const auto* const local = candidate.find(self_);
  return local != nullptr && local->generation == generation_;
}

bool shard_lease_manager::has_lost_contact_with(node_id node) const {
  const auto* const listed = directory_.find(node);
  if (listed == nullptr) return false;
  const auto* const watched = watch_.find(listed->id);
  return (watched != nullptr && watched->state != member_state::alive) || prober_.is_unreachable(listed->id);
}

shard_status shard_lease_manager::status_of(shard shard_id, time_point now, bool serves_while_closing) const {
  const auto& state = shard_states_[shard_id];
  const auto owner = directory_.shards[shard_id].owner;
  if (state.term == 0)
    return owner && owner != self_ ? shard_status::owned_elsewhere : shard_status::uncertain;
  if (!store_.can_write) return shard_status::uncertain;
  const bool admits_turns =
      state.phase == phase::open || (state.phase == phase::closing && serves_while_closing);
  const bool is_open = admits_turns && now >= std::max(state.usable_at, paused_until_) && has_lease(now);
  return is_open ? shard_status::serving : shard_status::waiting;
}

std::uint32_t shard_lease_manager::heartbeat_slot() const {
  return is_enrolled() ? directory_.find(self_)->heartbeat_slot : directory_.free_heartbeat_slot();
}

std::vector<replica> shard_lease_manager::watched_replicas() const {
  std::vector<replica> replicas;
  for (const auto& entry : directory_.replicas)
    if (watch_.find(entry.id) != nullptr) replicas.push_back(entry);
  return replicas;
}

bool shard_lease_manager::waits_for_other_replica() const {
  if (find_outdated_replica() != nullptr) return true;
  // Both sides of a partition can consider themselves larger, for example if each has gained members. They
  // would then evict each other in turn, if a replica could return more than once.
  const auto& sides = watch_.sides();
  const bool may_take_over = sides.reachable > sides.lost && sides.since > enrolled_at_;
  return !is_enrolled() && std::ranges::any_of(watch_.replicas(), [&](const auto& entry) {
    return !has_stopped(entry.second) && !(may_take_over && entry.second.state);
  });
}

std::string shard_lease_manager::health_problem() const {
  if (const auto* const outdated = find_outdated_replica())
    return "this program has $Troupe.minVersion " + std::to_string(versions_.min) + ", but replica " +
           outdated->name + " still runs $Troupe.version " + std::to_string(outdated->state_version) +
           "; first roll out a release that keeps the old fields valid, or stop the old replicas before you "
           "start this one";
  if (is_unreachable_)
    return "most other replicas cannot connect to this node, so it hands off its actors; check that "
           "firewalls allow inbound TCP connections to the node's advertised address";
  for (const auto& [replica_id, watched] : watch_.replicas()) {
    if (!watched.is_running()) continue;
    if (!watched.state && watched.last_change >= watched.first_read + watched_replica::heartbeat_timeout)
      return "the actor store is in use by replica " + name_of(replica_id.node) +
             ", which is running but is not a member of this node's cluster; join the two nodes into one "
             "cluster, or give each cluster its own store";
    if (watched.state == member_state::dead || (watched.state == member_state::suspect && !is_enrolled()))
      return "this node cannot reach replica " + name_of(replica_id.node) +
             ", which is running and keeps its actors; check the network between the two nodes";
  }
  return "";
}

std::string shard_lease_manager::uncertainty_reason() const {
  if (auto problem = health_problem(); !problem.empty()) return problem;
  if (is_leaving_) return "this node is leaving the cluster";
  const auto* const local = membership_.find(self_);
  if (local == nullptr) return "this node has not joined the cluster yet";
  if (local->weight == 0) return "this node is not ready yet (see node::mark_ready)";
  if (waits_for_other_replica())
    return "this node is checking whether the replicas that it cannot reach have exited";
  return "the actor's key has not been assigned to a replica yet";
}

std::string shard_lease_manager::name_of(node_id node) const {
  if (const auto* const enrolled = directory_.find(node)) return enrolled->name;
  if (const auto* const member = membership_.find(node)) return member->name;
  return node ? to_hex(node.value) : "";
}

}  // namespace troupe::sharding
