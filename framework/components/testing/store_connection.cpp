#include "testing/store_connection.hpp"

#include <algorithm>

namespace troupe::testing {

store_fault store_connection::fault_of(const process& caller) const {
  store_fault worst;
  for (const auto& [target, layer_fault] : faults_)
    if (target.first.empty() || target.first == caller.name)
      worst = {std::max(worst.delay, layer_fault.delay),
               std::max(worst.lost_reply_percent, layer_fault.lost_reply_percent),
               worst.is_down || layer_fault.is_down};
  return worst;
}

void store_connection::run(store_operation operation) {
  constexpr duration error_delay = 1ms, max_commit_delay = 2s;
  auto* const caller = scheduler_.current;
  is_used_ = is_used_ || caller != nullptr;
  const auto active = caller != nullptr ? fault_of(*caller) : store_fault{};
  if (active == store_fault{}) {
    scheduler_.current = nullptr;  // the store does not share the caller's clock
    return operation.execute([this, caller](const auto& respond) {
      scheduler_.current = caller;
      respond();
    });
  }

  const auto random_part = [caller](duration limit) {
    return from_seconds(to_seconds(limit) * caller->random.uniform());
  };
  const auto fail = [&](const char* message) {
    scheduler_.schedule_at(scheduler_.now() + active.delay + error_delay,
                           std::bind_front(operation.fail, message));
  };
  if (active.is_down) return fail("simulated outage");
  auto execution_time = scheduler_.now() + random_part(active.delay);
  store_operation::delivery deliver =
      std::bind_front(&sim_scheduler::schedule_at, &scheduler_, scheduler_.now() + active.delay);
  if (operation.is_save && caller->random.below(100) < active.lost_reply_percent) {
    fail("simulated loss of a commit's reply");
    deliver = [](const auto&) {};
    if (caller->random.below(2) == 0) execution_time += random_part(max_commit_delay);
  }
  scheduler_.schedule_at(execution_time, std::bind_front(std::move(operation.execute), std::move(deliver)));
}

}  // namespace troupe::testing
