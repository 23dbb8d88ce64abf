#include "virtual_actors/instance/runtime_context.hpp"

#include <utility>

namespace troupe::virtual_actors {

namespace {

template <class Request, class Value>
task<result<Value>> run_store_operation(const runtime_context& runtime,
                                        void (storage::store::*operation)(Request, storage::callback<Value>),
                                        auto& request, store_operation_totals& totals, store_user user) {
  const auto started = runtime.now();
  const auto interrupter = runtime.interrupters.emplace(runtime.interrupters.end(), [] {});
  KJ_DEFER(runtime.interrupters.erase(interrupter));
  runtime.background_operations += user == store_user::background;
  KJ_DEFER(runtime.background_operations -= user == store_user::background);
  auto outcome = co_await await_callback<result<Value>>([&](auto on_done) {
    if (user != store_user::replica)
      *interrupter = [&runtime, started, on_done] {
        if (runtime.now() - started >= runtime.options.lease)
          on_done(error{code::unavailable, "it has stopped responding"});
      };
    std::invoke(operation, runtime.store, std::move(request), std::move(on_done));
  });
  const auto elapsed = runtime.now() - started;
  totals.latency.record_duration(elapsed);
  if (outcome && elapsed > runtime.options.lease)
    runtime.log_error("calls are delayed, because the actor store took " + format_duration(elapsed) +
                      " to respond, which is longer than hosting.actors.lease; unless this node was paused, "
                      "check the database's load and locks, or raise that option");
  if (outcome) co_return std::move(outcome);
  ++totals.errors;
  const bool is_login_failure = outcome.error().code == code::permission_denied;
  totals.login_failures += is_login_failure;
  const std::string summary = is_login_failure ? store_login_message : store_unavailable_message;
  runtime.last_store_error = outcome.error().message;
  runtime.log_error(summary + ": " + runtime.last_store_error);
  runtime.group->post(instance_group::coordinator_instance, &actor_instance::request_heartbeat);
  co_return error{code::unavailable, summary};
}

}  // namespace

task<result<storage::row>> runtime_context::load(storage::row& query, store_user user) const {
  return run_store_operation(*this, &storage::store::load, query, counters.store_loads, user);
}

task<result<storage::save_result>> runtime_context::save(storage::row_update& update, store_user user) const {
  return run_store_operation(*this, &storage::store::save, update, counters.store_saves, user);
}

task<result<storage::entry_page>> runtime_context::read(storage::entry_query& query, store_user user) const {
  return run_store_operation(*this, &storage::store::read, query, counters.store_loads, user);
}

task<result<std::vector<storage::row>>> runtime_context::scan(const storage::scan_range& range,
                                                              store_user user) const {
  return run_store_operation(*this, &storage::store::scan, range, counters.store_scans, user);
}

task<result<storage::entry_page>> runtime_context::scan_due(const storage::due_query& query) const {
  return run_store_operation(*this, &storage::store::scan_due, query, counters.store_scans,
                             store_user::replica);
}

}  // namespace troupe::virtual_actors
