#include "testing/simulated_store.hpp"

#include <algorithm>
#include <type_traits>

namespace troupe::testing {

store_fault simulated_store::fault_of(const process& caller) const {
  store_fault worst;
  for (const auto& [target, layer_fault] : faults_)
    if (target.first.empty() || target.first == caller.name)
      worst = {std::max(worst.delay, layer_fault.delay),
               std::max(worst.lost_reply_percent, layer_fault.lost_reply_percent),
               worst.is_down || layer_fault.is_down};
  return worst;
}

template <class Request, class Response>
void simulated_store::run(void (storage::store::*operation)(Request, storage::callback<Response>),
                          Request request, storage::callback<Response> on_done) {
  constexpr duration error_delay = 1ms, max_commit_delay = 2s;
  auto* const caller = scheduler_.current;
  is_used_ = is_used_ || caller != nullptr;
  const auto active = caller != nullptr ? fault_of(*caller) : store_fault{};
  if (active == store_fault{}) return (*rows_.*operation)(std::move(request), std::move(on_done));

  const auto random_part = [caller](duration limit) {
    return from_seconds(to_seconds(limit) * caller->random.uniform());
  };
  const auto fail = [&](const char* message) {
    scheduler_.schedule_at(scheduler_.now() + active.delay + error_delay, [on_done, message] {
      on_done(error{code::unavailable, message});
    });
  };
  if (active.is_down) return fail("simulated outage");
  auto execution_time = scheduler_.now() + random_part(active.delay);
  storage::callback<Response> respond = [&scheduler = scheduler_,
                                         response_time = scheduler_.now() + active.delay,
                                         on_done](result<Response> response) {
    scheduler.schedule_at(response_time, [on_done, response] { on_done(response); });
  };
  if (std::is_same_v<Response, storage::save_result> &&
      caller->random.below(100) < active.lost_reply_percent) {
    fail("simulated loss of a commit's reply");
    respond = [](const result<Response>&) {};
    if (caller->random.below(2) == 0) execution_time += random_part(max_commit_delay);
  }
  scheduler_.schedule_at(
      execution_time, [rows = rows_, operation, request, respond] { (*rows.*operation)(request, respond); });
}

void simulated_store::load(storage::row query, storage::callback<storage::row> on_done) {
  run(&storage::store::load, std::move(query), std::move(on_done));
}

void simulated_store::save(storage::row_update update, storage::callback<storage::save_result> on_done) {
  run(&storage::store::save, std::move(update), std::move(on_done));
}

void simulated_store::read(storage::entry_query query, storage::callback<storage::entry_page> on_done) {
  run(&storage::store::read, std::move(query), std::move(on_done));
}

void simulated_store::scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) {
  run(&storage::store::scan, std::move(range), std::move(on_done));
}

void simulated_store::scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) {
  run(&storage::store::scan_due, std::move(query), std::move(on_done));
}

}  // namespace troupe::testing
