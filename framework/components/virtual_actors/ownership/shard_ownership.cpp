#include "virtual_actors/ownership/shard_ownership.hpp"

#include <utility>

namespace troupe::virtual_actors {

using sharding::phase;
using sharding::shard_status;

shard_ownership::shard_ownership(const runtime_context& runtime, change_listener on_change)
    : runtime_(runtime),
      on_change_(std::move(on_change)),
      snapshot_(runtime.group->fetch_snapshot(runtime.instance)),
      states_(runtime.shards) {
  TROUPE_INVARIANT(snapshot_ != nullptr);
  auto& group = *runtime.group;
  for (sharding::shard shard = 0; shard < runtime.shards; ++shard) {
    if (group.instance_of(shard) != runtime.instance) continue;
    shards_.push_back(shard);
    states_[shard].is_local = true;
    // This instance may have given up the shard just before it restarted.
    if (group.report_of(shard).drained_tenure == snapshot_->revisions.tenures[shard])
      states_[shard].final_phase = phase::released;
  }
}

void shard_ownership::update() {
  const auto previous = std::exchange(snapshot_, runtime_.group->fetch_snapshot(runtime_.instance));
  has_requested_refresh_ = false;
  reported_owners_.clear();
  if (revision() != previous->revisions.current) apply_changes(previous->revisions);
  waiters_.wake_all();
}

void shard_ownership::apply_changes(const ownership_revisions& previous) {
  const auto& latest = snapshot_->revisions;
  std::vector<sharding::shard> lost;
  for (const auto shard : shards_) {
    if (latest.tenures[shard] == previous.tenures[shard]) continue;
    states_[shard] = {.is_local = true};
    lost.push_back(shard);
  }
  if (latest.last_reset == previous.last_reset)
    return on_change_(lost, "its shard was reassigned to another owner");
  awaits_reset_ = false;
  on_change_(shards_, latest.reset_reason);
}

void shard_ownership::refresh_directory() {
  if (!std::exchange(has_requested_refresh_, true))
    runtime_.group->post_to_coordinator(&shard_coordinator::refresh_directory);
}

void shard_ownership::report_redirect(sharding::shard shard) {
  const auto owner = assignment_of(shard).owner;
  if (!owner || owner == runtime_.self || !reported_owners_.insert(owner).second) return;
  runtime_.group->post_to_coordinator(
      [owner](shard_coordinator& coordinator) { coordinator.observe_redirect(owner); });
}

bool shard_ownership::require_method(sharding::shard shard, std::uint64_t method) {
  const auto& assignment = assignment_of(shard);
  if (assignment.owner == runtime_.self || !leases().lacks_method(assignment.owner, method)) return true;
  if (leases().lacks_method(runtime_.self, method)) return false;
  if (assignment.required_method != method)
    runtime_.group->post_to_coordinator(
        [=](shard_coordinator& coordinator) { coordinator.require_method(shard, method); });
  return true;
}

void shard_ownership::report_newer_term(sharding::shard shard, sharding::term saved_term) {
  runtime_.group->post_to_coordinator(
      [=](shard_coordinator& coordinator) { coordinator.observe_term(shard, saved_term); });
}

void shard_ownership::report_rollback(const std::string& detail) {
  awaits_reset_ = true;
  on_change_(shards_, store_rollback_message);
  runtime_.group->post_to_coordinator([detail, found_at = revision()](shard_coordinator& coordinator) {
    coordinator.handle_rollback(detail, found_at);
  });
}

// --- Handoffs ------------------------------------------------------------------------------------------

phase shard_ownership::phase_of(sharding::shard shard) const {
  return states_[shard].final_phase.value_or(leases().phase_of(shard));
}

void shard_ownership::start_emptying(sharding::shard shard) {
  states_[shard].final_phase = phase::emptying;
  runtime_.group->report_of(shard).has_actors = false;  // so that slow hooks do not delay other shards
}

void shard_ownership::confirm_drained(const std::vector<sharding::shard>& drained) {
  for (const auto shard : drained) {
    TROUPE_INVARIANT(phase_of(shard) == phase::emptying);
    states_[shard].final_phase = phase::released;
    runtime_.group->report_of(shard).drained_tenure = snapshot_->revisions.tenures[shard];
  }
  if (!drained.empty()) runtime_.group->post_to_coordinator(&shard_coordinator::release_drained_shards);
}

// --- Calls ---------------------------------------------------------------------------------------------

shard_status shard_ownership::status_of(sharding::shard shard, time_point now, call_origin origin) const {
  const auto& state = states_[shard];
  const bool is_for_handoff = origin == call_origin::handoff;
  const auto status = leases().status_of(shard, now, state.allows_turns || is_for_handoff);
  const bool is_closed =
      is_for_handoff ? state.final_phase == phase::released : state.final_phase.has_value();
  const bool is_blocked = !state.is_local || is_closed || awaits_reset_ || is_heartbeat_overdue(now);
  return status == shard_status::serving && is_blocked ? shard_status::waiting : status;
}

task<std::optional<redirection>> shard_ownership::admit(sharding::shard shard, call_origin origin) {
  // A call waits at most this long for this replica to serve its shard. It is then sent back to the caller to
  // be retried, so that it does not tie up this service's capacity.
  constexpr duration max_wait = 100ms;
  const auto arrived = runtime_.now();
  for (auto now = arrived; !serves(shard, now, origin); now = runtime_.now()) {
    if (now - arrived >= max_wait || !snapshot_->store_problem.empty()) co_return redirect(shard, now);
    if (status_of(shard, now, origin) != shard_status::waiting) {
      report_redirect(shard);
      // The shard's previous owner may have just sent the caller here, so this replica's copy of the shard
      // directory may be stale. Send the caller elsewhere only if the directory was read again after the call
      // arrived.
      if (snapshot_->last_read_started >= arrived && !snapshot_->is_writing) co_return redirect(shard, now);
      if (snapshot_->last_read_started < arrived) refresh_directory();
    }
    co_await wait_for_update();
  }
  co_return std::nullopt;
}

redirection shard_ownership::redirect(sharding::shard shard, time_point now) const {
  const auto owner = assignment_of(shard).owner;
  const auto status = status_of(shard, now, call_origin::ordinary);
  const std::string uncertain_prefix = "cannot confirm ownership of the key: ";
  if (const auto& problem = snapshot_->store_problem; !problem.empty())
    return {status == shard_status::owned_elsewhere ? owner : node_id{}, uncertain_prefix + problem};
  if (status == shard_status::owned_elsewhere) {
    const auto* const remark =
        leases().has_lost_contact_with(owner) ? ", which has crashed or is cut off by the network" : "";
    return {owner, "moved: the key is owned by " + leases().name_of(owner) + remark};
  }
  if (status == shard_status::uncertain) return {{}, uncertain_prefix + leases().uncertainty_reason()};
  if (!leases().has_lease(now) || is_heartbeat_overdue(now))
    return {{}, uncertain_prefix + "this node could not renew its lease with the store"};
  return {owner, "the key is being handed off"};
}

}  // namespace troupe::virtual_actors
