#include <mutex>
#include <utility>

#include "runtime/clock.hpp"
#include "api/cancellation_scope.hpp"

namespace troupe {

void cancellation_scope::add(const router::call_ptr& call, const std::shared_ptr<router::channel>& port) {
  const std::lock_guard lock(mutex_);
  // Two are looked at for each that comes: so a handler that asks for ever keeps few that are over.
  for (int i = 0; i < 2 && !all_.empty(); ++i)
    all_.front().call.expired() ? all_.pop_front() : all_.splice(all_.end(), all_, all_.begin());
  all_.push_back({call, port});
}

void cancellation_scope::forget() {
  const std::lock_guard lock(mutex_);
  all_.clear();
}

void cancellation_scope::on_cancelled(const server::incoming_request& request) {
  // They have the same deadline, and who does not answer by then is to be judged for it.
  if (request.is_callers_time_up(runtime::now())) return;
  const std::lock_guard lock(mutex_);
  for (const auto& each : all_)
    if (auto call = each.call.lock()) each.port->withdraw(std::move(call));
  all_.clear();
}

}  // namespace troupe
