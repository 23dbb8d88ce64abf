#include "virtual_actors/runtime_context.hpp"

#include <utility>

namespace troupe::virtual_actors {

namespace {

template <class Value, class Start>
task<result<Value>> run_store_operation(const runtime_context& runtime, store_operation_totals& totals,
                                        Start start) {
  const auto started = runtime.now();
  auto outcome = co_await await_callback<result<Value>>(std::move(start));
  const auto elapsed = runtime.now() - started;
  totals.latency.record_duration(elapsed);
  if (outcome && elapsed > runtime.options.lease)
    runtime.log_error("calls are delayed, because the actor store took " + format_duration(elapsed) +
                      " to respond, which is longer than hosting.actors.lease; unless this node was paused, "
                      "check the database's load "
                      "and locks, or raise that option");
  if (outcome) co_return std::move(outcome);
  ++totals.errors;
  runtime.last_store_error = outcome.error().message;
  runtime.log_error(std::string(store_unavailable_message) + ": " + runtime.last_store_error);
  if (runtime.on_store_error) runtime.on_store_error();
  co_return error{code::unavailable, store_unavailable_message};
}

}  // namespace

task<result<storage::row>> runtime_context::load(storage::row& query) const {
  return run_store_operation<storage::row>(*this, store_metrics.load, [this, &query](auto on_done) {
    store->load(std::move(query), std::move(on_done));
  });
}

task<result<storage::save_result>> runtime_context::save(storage::row_update& update) const {
  return run_store_operation<storage::save_result>(*this, store_metrics.save, [this, &update](auto on_done) {
    store->save(std::move(update), std::move(on_done));
  });
}

task<result<storage::entry_page>> runtime_context::read(storage::entry_query& query) const {
  return run_store_operation<storage::entry_page>(*this, store_metrics.load, [this, &query](auto on_done) {
    store->read(std::move(query), std::move(on_done));
  });
}

task<result<storage::entry_page>> runtime_context::scan_due(const storage::due_query& query) const {
  return run_store_operation<storage::entry_page>(*this, store_metrics.scan, [this, &query](auto on_done) {
    store->scan_due(query, std::move(on_done));
  });
}

task<result<std::vector<storage::row>>> runtime_context::scan(const storage::scan_range& range) const {
  return run_store_operation<std::vector<storage::row>>(
      *this, store_metrics.scan, [this, &range](auto on_done) { store->scan(range, std::move(on_done)); });
}

}  // namespace troupe::virtual_actors
