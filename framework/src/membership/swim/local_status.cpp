#include "membership/swim/local_status.hpp"

#include <algorithm>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

void local_status::set_worker_lag(int level) {
  worker_lag_ = static_cast<std::uint8_t>(std::clamp(level, 0, int{max_worker_lag}));
}

void local_status::publish(const std::vector<node_id>& lossy_peers, const swim_context& context) {
  alarms_.clear(alarm::publish);
  auto& local = context.table.self();
  if (!context.table.is_running()) return;
  const bool is_lag_unchanged = local.worker_lag == worker_lag_;
  if (is_lag_unchanged && local.attributes->lossy_peers == lossy_peers) return;
  if (context.now < last_published_ + min_publish_interval) {
    alarms_.set(alarm::publish, last_published_ + min_publish_interval);
    return;
  }
  last_published_ = context.now;
  const auto old_lossy_peers = local.attributes->lossy_peers;
  context.table.modify(local, [&](member_record& record) {
    ++record.incarnation;
    record.worker_lag = worker_lag_;
    if (old_lossy_peers != lossy_peers)
      record.attributes = make_attributes(record.attributes->name, record.attributes->address, lossy_peers);
  });
  if (!is_lag_unchanged) context.emit_event(event_kind::changed, local);
  context.apply_loss_reports(local.id.node, old_lossy_peers, lossy_peers);
  context.broadcast(local, broadcast_priority::load, update_content::version_only);
}

}  // namespace troupe::membership
