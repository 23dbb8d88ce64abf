#include "virtual_actors/ownership/shard_coordinator.hpp"

#include <algorithm>
#include <utility>

#include "virtual_actors/records/records.hpp"
#include "wire/annotations.hpp"

namespace troupe::virtual_actors {

shard_coordinator::shard_coordinator(const runtime_context& runtime, std::function<void()> on_published)
    : runtime_(runtime),
      leases_(runtime.self, runtime.wall_micros(), runtime.options, runtime.shards,
              {runtime.state_version, wire::min_state_version(runtime.actors.state)}),
      monitor_(
          runtime, leases_,
          {.on_writable = [this] { refresh_directory(); },
           .on_health_changed = [this] { publish(); },
           .on_rollback = [this](const std::string& detail) { handle_rollback(detail, revisions_.current); },
           .is_store_confirmed = [this] { return catalog_.is_confirmed(); }}) {
  const auto previous = runtime.group->fetch_snapshot(runtime.instance);
  if (!previous) runtime.group->clock_offset = clock_.offset();
  const auto first = previous ? previous->revisions.current + 1 : 1;
  revisions_ = {first, first, "the service restarted", std::vector<std::uint64_t>(runtime.shards, first)};
  publish();
  on_published_ = std::move(on_published);
}

void shard_coordinator::publish() {
  const auto now = runtime_.now();
  published_ = std::make_shared<const ownership_snapshot>(ownership_snapshot{
      leases_, revisions_, store_problem(now), monitor_.writable_until(), last_read_started_, is_writing_});
  runtime_.group->publish(published_);
  if (on_published_) on_published_();
}

void shard_coordinator::tick(time_point now) {
  pace_handoffs(now);
  monitor_.publish(now);
  if (needs_refresh_) refresh_directory();
  if (on_left_ && has_left(now)) std::exchange(on_left_, nullptr)();
  if (now < next_poll_ || !polling_.done()) return;
  next_poll_ = now + std::min<duration>(runtime_.options.lease / 5, leases_.is_enrolled() ? 200ms : 50ms);
  (polling_ = poll_membership()).start();
}

task<> shard_coordinator::poll_membership() {
  auto snapshot = co_await await_callback<sharding::membership_snapshot>(
      [this](auto on_snapshot) { runtime_.fetch_membership(std::move(on_snapshot)); });
  leases_.update_membership(std::move(snapshot), runtime_.now());
  if (leases_.is_enrolled() && sharding::awaits_heartbeat(leases_.membership())) monitor_.request_heartbeat();
  log_persistent_problem(runtime_.now());
  probes_.remove_if([](const task<>& probe) { return probe.done(); });
  if (const auto target = leases_.start_probe(runtime_.now()))
    probes_.emplace_back(probe_connection(*target)).start();
  if (!refreshing_.done()) publish();  // the end of a read publishes too, but this read may hang
  refresh_directory();
}

task<> shard_coordinator::probe_connection(identity target) {
  const bool has_connected = co_await await_callback<bool>(
      [this, target](auto on_result) { runtime_.probe_connection(target, std::move(on_result)); });
  leases_.observe_probe(target, has_connected, runtime_.now());
}

void shard_coordinator::log_persistent_problem(time_point now) {
  const auto problem = leases_.health_problem();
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
  totals.shards = 0;
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard)
    totals.shards += leases_.term_of(shard) != 0;
  totals.store_ready = monitor_.is_ready();
  totals.store_rollbacks = rollbacks_;
  totals.store_foreign_writes = monitor_.foreign_writes();
  totals.health_problem = store_problem(now);
  if (totals.health_problem.empty()) totals.health_problem = leases_.health_problem();
  const bool is_store_failure =
      totals.health_problem == store_unavailable_message || totals.health_problem == store_login_message;
  totals.store_error = is_store_failure ? runtime_.last_store_error : "";
}

void shard_coordinator::observe_term(sharding::shard shard, sharding::term saved_term) {
  leases_.observe_term(shard, saved_term);
  refresh_directory_soon();
}

void shard_coordinator::handle_rollback(const std::string& detail, std::uint64_t found_at) {
  if (found_at < revisions_.last_reset && rollbacks_ > 0) return;  // several instances found the same loss
  if (leases_.record_rollback(runtime_.now())) {
    ++rollbacks_;
    runtime_.log_incident("the actor store has lost data, probably in a restore or a failover (" + detail +
                          "); dropping all actors, which will be loaded again from the store's older state");
  }
  monitor_.forget_heartbeat();
  catalog_.invalidate();
  revisions_.last_reset = ++revisions_.current;
  revisions_.reset_reason = store_rollback_message;
  publish();
  refresh_directory_soon();
}

// --- Handoffs ------------------------------------------------------------------------------------------

void shard_coordinator::pace_handoffs(time_point now) {
  const auto has_actors = [this](sharding::shard shard) {
    return runtime_.group->report_of(shard).has_actors.load();
  };
  const bool had_moves = std::exchange(has_moves_, leases_.pace_handoffs(now, has_actors));
  if (!had_moves && !has_moves_) return;
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard) {
    if (leases_.phase_of(shard) == published_->leases.phase_of(shard)) continue;
    ++revisions_.current;
    return publish();
  }
}

void shard_coordinator::release_drained_shards() {
  for (sharding::shard shard = 0; shard < runtime_.shards; ++shard)
    if (const auto& report = runtime_.group->report_of(shard);
        report.drained_tenure == revisions_.tenures[shard])
      leases_.release(shard, report.unsettled_at < leases_.term_of(shard));
  refresh_directory();
}

void shard_coordinator::leave(std::function<void()> on_left) {
  on_left_ = std::move(on_left);
  leases_.leave();
  refresh_directory();
}

bool shard_coordinator::has_left(time_point now) const {
  return (leases_.has_left() && writing_.done()) || monitor_.has_lost_store(now);
}

// --- The directory -------------------------------------------------------------------------------------

void shard_coordinator::refresh_directory() {
  needs_refresh_ = true;
  if (refreshing_.done()) (refreshing_ = refresh_while_needed()).start();
}

task<> shard_coordinator::refresh_while_needed() {
  while (std::exchange(needs_refresh_, false)) {
    const auto status = co_await read_directory();
    // A replica whose reads outlast its lease cannot respond to calls. It therefore writes no heartbeats, so
    // that it becomes unready and loses its shards.
    if (!status && status.error().code == code::failed_precondition)
      monitor_.record_refusal(status.error().message);
    else if (!status)
      monitor_.record_failure(status.error().message);
    else if (leases_.has_lease(runtime_.now()))
      monitor_.start_due_work(runtime_.now());
    // `runtime_context` has already logged the failures of the store itself.
    if (!status && status.error().code != code::unavailable) runtime_.log_error(status.error().message);
    // Do not await the write. Reading the shard directory renews this replica's lease on its shards, so the
    // reads must continue even if a write hangs.
    if (status && writing_.done()) (writing_ = write_directory()).start();
    publish();
  }
}

storage::row shard_coordinator::directory_row() const {
  return {.service = runtime_.service + std::string(directory_suffix), .version = version_};
}

void shard_coordinator::adopt_directory(sharding::directory stored, time_point request_started) {
  ++revisions_.current;
  for (const auto lost : leases_.update_directory(std::move(stored), request_started, runtime_.now()))
    revisions_.tenures[lost] = revisions_.current;
}

task<result<void>> shard_coordinator::read_directory() {
  const auto started = runtime_.now();
  const auto version_before = version_;
  auto query = directory_row();
  const auto stored_row = co_await runtime_.load(query);
  if (!stored_row) co_return stored_row.error();
  const auto reading = stored_row->store_time != 0 ? stored_row->store_time : runtime_.wall_micros();
  clock_.observe(reading, started, runtime_.now());
  runtime_.group->clock_offset = clock_.offset();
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
      handle_rollback("the shard directory is missing or has an older version", revisions_.current);
    else if (leases_.announces_rollback(*stored))
      handle_rollback("another replica has detected the loss", revisions_.current);
    version_ = stored_row->version;
    adopt_directory(std::move(*stored), started);
  }
  if (auto verified = co_await catalog_.verify(); !verified) co_return verified;
  leases_.renew_lease(started);
  last_read_started_ = started;
  co_return result<void>();
}

task<> shard_coordinator::write_directory() {
  const auto started = runtime_.now();
  auto proposed = leases_.propose_directory(started, runtime_.store_time());
  if (!proposed) co_return write_error_.clear();
  proposed->cluster = runtime_.cluster;
  const auto expected_version = version_;
  storage::row_update update{directory_row(), expected_version};
  // After a rollback, the clock keeps a version from being reused for different contents.
  const auto new_version = update.new_row.version = std::max(expected_version + 1, runtime_.store_time());
  update.new_row.bytes = serialize_directory(*proposed);
  is_writing_ = true;
  const auto outcome = co_await runtime_.save(update);
  is_writing_ = false;
  write_error_ = outcome ? "" : outcome.error().message;
  if (!outcome) co_return publish();
  if (*outcome == storage::save_result::conflict || version_ != expected_version)
    co_return refresh_directory();
  version_ = new_version;
  adopt_directory(std::move(*proposed), started);
  publish();
  refresh_directory();  // the new directory may require a further change
}

}  // namespace troupe::virtual_actors
