#include "virtual_actors/instance/instance_group.hpp"

#include <utility>

namespace troupe::virtual_actors {

void instance_group::attach(std::size_t instance, actor_instance& manager) {
  const std::lock_guard lock(mutex_);
  members_[instance] = {.queue = runtime::run_queue::current(), .manager = &manager};
}

void instance_group::detach(std::size_t instance) {
  const std::lock_guard lock(mutex_);
  exited_counts_.add_counts(members_[instance].counters);
  members_[instance] = {};
}

bool instance_group::post(std::size_t instance, std::function<void(actor_instance&)> callback) const {
  const std::lock_guard lock(mutex_);
  const auto& target = members_[instance];
  if (!target.queue) return false;
  target.queue->post([manager = target.manager, callback = std::move(callback)] { callback(*manager); });
  return true;
}

void instance_group::post_to_coordinator(std::function<void(shard_coordinator&)> callback) const {
  post(coordinator_instance,
       [callback = std::move(callback)](actor_instance& manager) { callback(manager.coordinator()); });
}

void instance_group::wake(std::vector<wakeup> wakeups) const {
  std::vector<std::vector<wakeup>> by_instance(size());
  for (auto& actor : wakeups)
    if (actor.shard < reports_.size()) by_instance[instance_of(actor.shard)].push_back(std::move(actor));
  for (std::size_t instance = 0; instance < size(); ++instance)
    if (!by_instance[instance].empty())
      post(instance, [actors = std::move(by_instance[instance])](actor_instance& manager) {
        for (const auto& actor : actors) manager.wake(actor);
      });
}

void instance_group::publish(std::shared_ptr<const ownership_snapshot> snapshot) {
  const std::lock_guard lock(mutex_);
  snapshot_.swap(snapshot);
  for (std::size_t instance = 0; instance < size(); ++instance) {
    auto& target = members_[instance];
    if (instance != coordinator_instance && target.queue && !std::exchange(target.is_notified, true))
      target.queue->post([manager = target.manager] { manager->update_ownership(); });
  }
}

std::shared_ptr<const ownership_snapshot> instance_group::fetch_snapshot(std::size_t instance) {
  const std::lock_guard lock(mutex_);
  members_[instance].is_notified = false;
  return snapshot_;
}

void instance_group::set_counters(std::size_t instance, const actor_totals& totals) {
  const std::lock_guard lock(mutex_);
  members_[instance].counters = totals;
}

actor_totals instance_group::counters() const {
  const std::lock_guard lock(mutex_);
  auto sum = exited_counts_;
  for (const auto& source : members_) {
    sum.add_gauges(source.counters);
    sum.add_counts(source.counters);
  }
  return sum;
}

}  // namespace troupe::virtual_actors
