#include "virtual_actors/ownership/store_monitor.hpp"

#include <algorithm>
#include <utility>

#include "base/escape.hpp"
#include "virtual_actors/records/records.hpp"

namespace troupe::virtual_actors {

store_monitor::store_monitor(const runtime_context& runtime, sharding::shard_lease_manager& leases,
                             listener callbacks)
    : runtime_(runtime),
      leases_(leases),
      callbacks_(std::move(callbacks)),
      health_(runtime.options.lease),
      claim_(runtime.cluster, runtime.self) {
  leases_.update_store_status(health_.status(runtime_.now()));
  runtime_.set_unready_reason(unready_reason_, false);
}

void store_monitor::start_due_work(time_point now) {
  refusal_.clear();
  if (health_.is_heartbeat_due(now) && writing_.done()) (writing_ = write_heartbeat()).start();
  if (now >= next_watch_ && watching_.done()) {
    next_watch_ = now + sharding::store_health::heartbeat_interval / 2;
    (watching_ = read_watched_heartbeats()).start();
  }
  if (now >= next_claim_check_ && checking_claim_.done()) {
    next_claim_check_ = now + sharding::cluster_claim::check_interval;
    (checking_claim_ = check_cluster_claim()).start();
  }
}

// --- The verdict ---------------------------------------------------------------------------------------

void store_monitor::record_failure(std::string message) {
  failure_ = std::move(message);
  health_.record_failure(runtime_.now());
  publish(runtime_.now());
}

void store_monitor::record_refusal(const std::string& message) {
  refusal_ = message;
  record_failure(message);
}

std::string store_monitor::problem(time_point now) const {
  if (!failure_.empty()) return failure_;
  return has_lost_store(now) ? store_unavailable_message : "";
}

void store_monitor::publish(time_point now) {
  leases_.update_store_status(health_.status(now));
  if (const auto until = health_.writable_until(now); std::exchange(writable_until_, until) != until)
    callbacks_.on_health_changed();
  const bool is_waiting = leases_.waits_for_other_replica();
  waiting_since_ = is_waiting ? std::min(waiting_since_, now) : never;
  if (health_.is_unknown()) return;
  // Replicas that start together briefly do not know each other, which must not make a ready one flap.
  const duration waiting_grace = is_ready() ? 1s : 0s;
  std::string reason;
  const bool is_refused = !refusal_.empty();
  if (is_refused)
    reason = refusal_;
  else if (!health_.is_ready(now))
    reason = problem(now);
  else if (!callbacks_.is_store_confirmed())
    reason = failure_.empty() ? "it has not compared its actor store with the other replicas yet" : failure_;
  else if (is_waiting && now - waiting_since_ >= waiting_grace)
    reason = leases_.uncertainty_reason();
  if (std::exchange(is_refusal_published_, is_refused) != is_refused || reason != unready_reason_)
    runtime_.set_unready_reason(unready_reason_ = std::move(reason), is_refused);
}

// --- Heartbeats ----------------------------------------------------------------------------------------

void store_monitor::forget_heartbeat() {
  version_ = 0;
  is_version_forgotten_ = true;
}

task<> store_monitor::write_heartbeat() {
  const auto started = runtime_.now();
  const auto outcome = co_await advance_heartbeat_row();
  if (!outcome) co_return record_failure(outcome.error().message);
  if (*outcome == storage::save_result::conflict) co_return;
  const auto now = runtime_.now();
  const bool could_write = health_.status(now).can_write;
  failure_.clear();
  health_.record_success(started, now);
  publish(now);
  if (!could_write) callbacks_.on_writable();
}

task<result<storage::save_result>> store_monitor::advance_heartbeat_row() {
  constexpr int max_attempts = 4;
  for (int attempt = 0; attempt < max_attempts; ++attempt) {
    if (const auto slot = leases_.heartbeat_slot(); std::exchange(slot_, slot) != slot) version_ = 0;
    is_version_forgotten_ = false;
    storage::row_update update{heartbeat_row(runtime_.service, slot_), version_};
    update.new_row.version = version_ + 1;
    const auto outcome = co_await runtime_.save(update);
    if (!outcome) co_return outcome;
    if (*outcome == storage::save_result::ok) {
      if (!is_version_forgotten_) ++version_;
      co_return outcome;
    }
    auto query = heartbeat_row(runtime_.service, slot_);
    const auto stored_row = co_await runtime_.load(query);
    if (!stored_row) co_return stored_row.error();
    if (is_version_forgotten_) continue;
    if (stored_row->version < version_)
      callbacks_.on_rollback("this replica's heartbeat went back from version " + std::to_string(version_) +
                             " to " + std::to_string(stored_row->version));
    version_ = stored_row->version;
  }
  co_return storage::save_result::conflict;
}

// --- Other replicas and clusters -----------------------------------------------------------------------

task<> store_monitor::read_watched_heartbeats() {
  const auto replicas = leases_.watched_replicas();
  for (const auto& watched : replicas) {
    auto query = heartbeat_row(runtime_.service, watched.heartbeat_slot);
    const auto stored_row = co_await runtime_.load(query);
    if (!stored_row) co_return;
    leases_.observe_heartbeat(watched.id, stored_row->version, runtime_.now());
  }
}

task<> store_monitor::check_cluster_claim() {
  storage::row query{claim_service};
  const auto stored_row = co_await runtime_.load(query);
  if (!stored_row) co_return;
  const auto now = runtime_.now();
  const auto decision = claim_.check(stored_row->bytes, stored_row->version, leases_.membership(), now);
  foreign_writes_ += decision.is_foreign;
  if (decision.is_foreign && now >= next_foreign_log_) {
    next_foreign_log_ = now + 1min;
    runtime_.log_incident(
        "two clusters are using one actor store: " + summarize_message(stored_row->bytes) +
        " keeps writing to it, but is not a member of this node's cluster; give each cluster "
        "its own store, or check the option 'join' and the network between the nodes");
  }
  if (!decision.new_claim) co_return;
  storage::row_update update{{claim_service, "", stored_row->version + 1, *decision.new_claim},
                             stored_row->version};
  (void)co_await runtime_.save(update);  // after a failure or a conflict, the next check decides again
}

}  // namespace troupe::virtual_actors
