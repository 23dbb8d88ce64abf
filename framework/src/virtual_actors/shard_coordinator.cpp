#include "virtual_actors/shard_coordinator.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

#include "virtual_actors/records.hpp"

namespace troupe::virtual_actors {

using sharding::shard_status;

shard_coordinator::shard_coordinator(runtime_context& runtime, change_listener on_change)
    : runtime_(runtime),
      on_change_(std::move(on_change)),
      leases_(runtime.self, runtime.wall_micros(), runtime.options, runtime.shards),
      monitor_(runtime, leases_, [this] { refresh_directory(); }) {
  runtime.on_store_error = [this] { monitor_.request_heartbeat(); };
  runtime.report_newer_term = [this](sharding::shard shard, sharding::term saved_term) {
    leases_.observe_term(shard, saved_term);
    refresh_directory_soon();
  };
  runtime.report_rollback = [this](const std::string& detail) { handle_rollback(detail); };
}

void shard_coordinator::tick(time_point now) {
  monitor_.publish(now);
  waiters_.wake_all();
  if (needs_refresh_) refresh_directory();
  if (now < next_poll_ || !polling_.done()) return;
  next_poll_ = now + std::min<duration>(runtime_.options.lease / 5, leases_.is_enrolled() ? 200ms : 50ms);
  polling_ = poll_membership();
  polling_.start();
}

task<> shard_coordinator::poll_membership() {
  auto snapshot = co_await await_callback<sharding::membership_snapshot>(
      [this](auto on_snapshot) { runtime_.fetch_membership(std::move(on_snapshot)); });
  leases_.update_membership(std::move(snapshot), runtime_.now());
  log_persistent_problem(runtime_.now());
  refresh_directory();
}

void shard_coordinator::log_persistent_problem(time_point now) {
  const auto problem = leases_.health_problem(now);
  next_problem_log_ = problem.empty() ? never : next_problem_log_ == never ? now + 3s : next_problem_log_;
  if (now < next_problem_log_) return;
  next_problem_log_ = now + 1min;
  runtime_.log_error("this node may be unable to serve its actors: " + problem);
}

std::string shard_coordinator::store_problem(time_point now) const {
  auto problem = monitor_.problem(now);
  return problem.empty() ? write_error_ : problem;
}

void shard_coordinator::update_totals(actor_totals& totals, time_point now) const {
  totals.store = runtime_.store_metrics;
  totals.store_ready = monitor_.is_ready();
  totals.store_rollbacks = rollbacks_;
  totals.store_foreign_writes = monitor_.foreign_writes();
  totals.health_problem = store_problem(now);
  if (totals.health_problem.empty())
    totals.health_problem = leases_.health_problem(now);
  else if (totals.health_problem == store_unavailable_message && !runtime_.last_store_error.empty())
    totals.health_problem += "; its last error was: " + runtime_.last_store_error;
}

void shard_coordinator::handle_rollback(const std::string& detail) {
  if (leases_.record_rollback(runtime_.now())) {
    ++rollbacks_;
    runtime_.log_incident("the actor store has lost data, probably in a restore or a failover (" + detail +
                          "); dropping all actors, which will be loaded again from the store's older state");
  }
  monitor_.forget_heartbeat();
  std::vector<sharding::shard> all_shards(runtime_.shards);
  std::iota(all_shards.begin(), all_shards.end(), 0u);
  on_change_(all_shards, "the actor store has lost data");
  refresh_directory_soon();
}

// --- The directory -------------------------------------------------------------------------------------

void shard_coordinator::refresh_directory() {
  needs_refresh_ = true;
  if (!refreshing_.done()) return;
  refreshing_ = refresh_while_needed();
  refreshing_.start();
}

task<> shard_coordinator::refresh_while_needed() {
  while (std::exchange(needs_refresh_, false)) {
    const auto status = co_await read_directory();
    // A replica whose reads outlast its lease cannot respond to calls. It therefore writes no heartbeats, so
    // that it becomes unready and loses its shards.
    if (!status)
      monitor_.record_failure(status.error().message);
    else if (leases_.may_respond(sharding::access_mode::save, runtime_.now()))
      monitor_.start_due_work(runtime_.now());
    else if (monitor_.has_lost_store(runtime_.now()))
      runtime_.log_error("reading from the actor store takes longer than hosting.actors.lease (" +
                         format_duration(runtime_.options.lease) +
                         "); speed up the store, or raise that option");
    // `runtime_context` has already logged the failures of the store itself.
    if (!status && status.error().code != code::unavailable) runtime_.log_error(status.error().message);
    // Do not await the write. Reading the shard directory renews this replica's lease on its shards, so the
    // reads must continue even if a write hangs.
    if (status && writing_.done()) (writing_ = write_directory()).start();
    waiters_.wake_all();
  }
}

storage::row shard_coordinator::directory_row() const {
  return {.service = runtime_.service + std::string(directory_suffix), .version = version_};
}

void shard_coordinator::adopt_directory(sharding::directory stored, time_point request_started) {
  on_change_(leases_.update_directory(std::move(stored), request_started, runtime_.now()),
             "its shard was reassigned to another owner");
}

task<result<void>> shard_coordinator::read_directory() {
  const auto started = runtime_.now();
  const auto version_before = version_;
  result<storage::row> stored_row = directory_row();
  if (runtime_.options.consistency != consistency::none) stored_row = co_await runtime_.load(*stored_row);
  if (!stored_row) co_return stored_row.error();
  // This replica wrote the directory during the read, so discard the result. The write triggers a new read.
  if (version_before != version_) co_return result<void>();
  if (stored_row->version != version_) {
    auto stored =
        stored_row->version != 0
            ? parse_directory(stored_row->bytes, runtime_.shards)
            : sharding::directory{.shards = std::vector<sharding::shard_assignment>(runtime_.shards)};
    if (!stored)
      co_return error{code::data_loss, "cannot read the shard directory (the table of actor owners): " +
                                           stored.error().message + "; delete the actor store's row for " +
                                           stored_row->service + " to recreate it"};
    if (!stored->replicas.empty() && stored->cluster != runtime_.cluster)
      co_return error{code::failed_precondition,
                      "the actor store is in use by cluster " + stored->cluster +
                          "; if that cluster no longer exists, delete the store's row for " +
                          stored_row->service};
    if (stored_row->version < version_)
      handle_rollback("the shard directory is missing or has an older version");
    else if (leases_.announces_rollback(*stored))
      handle_rollback("another replica has detected the loss");
    version_ = stored_row->version;
    adopt_directory(std::move(*stored), started);
  }
  leases_.renew_lease(started);
  last_read_started_ = started;
  co_return result<void>();
}

task<> shard_coordinator::write_directory() {
  const auto started = runtime_.now();
  auto proposed = leases_.propose_directory(started, runtime_.wall_micros());
  if (!proposed) co_return write_error_.clear();
  proposed->cluster = runtime_.cluster;
  if (runtime_.options.consistency != consistency::none) {
    const auto expected_version = version_;
    storage::row_update update{directory_row(), expected_version};
    // After a rollback, the clock keeps a version from being reused for different contents.
    const auto new_version = update.new_row.version = std::max(expected_version + 1, runtime_.wall_micros());
    update.new_row.bytes = serialize_directory(*proposed);
    const auto outcome = co_await runtime_.save(update);
    write_error_ = outcome ? "" : outcome.error().message;
    if (!outcome) co_return;
    if (*outcome == storage::save_result::conflict || version_ != expected_version)
      co_return refresh_directory();
    version_ = new_version;
  }
  adopt_directory(std::move(*proposed), started);
  waiters_.wake_all();
  refresh_directory();  // the new directory may require a further change
}

// --- Calls ---------------------------------------------------------------------------------------------

task<std::optional<redirection>> shard_coordinator::admit(sharding::shard shard) {
  // A call waits at most this long for this replica to serve its shard. It is then sent back to the caller to
  // be retried, so that it does not tie up this service's capacity.
  constexpr duration max_wait = 100ms;
  const auto arrived = runtime_.now();
  for (auto now = arrived; !serves(shard, now); now = runtime_.now()) {
    if (now - arrived >= max_wait || !store_problem(now).empty()) co_return redirect(shard, now);
    if (leases_.status_of(shard, now) != shard_status::waiting) {
      // The shard's previous owner may have just sent the caller here, so this replica's copy of the shard
      // directory may be stale. Send the caller elsewhere only if the directory was read again after the call
      // arrived.
      if ((last_read_started_ >= arrived && writing_.done()) ||
          runtime_.options.consistency == consistency::none)
        co_return redirect(shard, now);
      if (last_read_started_ < arrived) refresh_directory();
    }
    co_await wait_for_update();
  }
  co_return std::nullopt;
}

redirection shard_coordinator::redirect(sharding::shard shard, time_point now) const {
  const auto owner = leases_.current_directory().shards[shard].owner;
  const auto status = leases_.status_of(shard, now);
  const std::string uncertain_prefix = "cannot confirm ownership of the key: ";
  if (const auto problem = store_problem(now); !problem.empty())
    return {status == shard_status::owned_elsewhere ? owner : node_id{}, uncertain_prefix + problem};
  if (status == shard_status::owned_elsewhere)
    return {owner, leases_.is_in_minority(now) ? uncertain_prefix + leases_.uncertainty_reason(now)
                                               : "moved: the key is owned by " + leases_.name_of(owner)};
  if (status == shard_status::uncertain) return {{}, uncertain_prefix + leases_.uncertainty_reason(now)};
  if (!leases_.may_respond(sharding::access_mode::read, now))
    return {{}, uncertain_prefix + "this node could not renew its lease with the store"};
  return {owner, "the key is being handed off"};
}

}  // namespace troupe::virtual_actors
