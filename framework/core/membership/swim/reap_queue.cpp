#include "membership/swim/reap_queue.hpp"

#include <algorithm>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

constexpr duration sweep_interval = 10s;
/// How long a member that left gracefully stays in the member list. Its process cannot return, so it is kept
/// only for operators to see.
constexpr duration left_retention = 5min;
/// Entries become stale when their member is removed or changes state. A queue is compacted once its size
/// exceeds twice the number of dead and left members by more than this many entries.
constexpr std::size_t stale_entry_slack = 64;

}  // namespace

reap_queue::reap_queue(time_point now) { alarms_.set(alarm::sweep, now + sweep_interval); }

void reap_queue::add(node_id node, state departed_state, time_point now) {
  (departed_state == state::dead ? dead_ : left_).emplace_back(now, node);
}

bool reap_queue::is_stale(const queue::value_type& entry, state departed_state, const member_array& members) {
  const auto* record = members.find(entry.second);
  return record == nullptr || record->state != departed_state || record->state_since != entry.first;
}

void reap_queue::sweep(queue& entries, state departed_state, duration retention,
                       const swim_context& context) {
  const auto& members = context.table.members();
  while (!entries.empty()) {
    const auto entry = entries.front();
    const bool stale = is_stale(entry, departed_state, members);
    if (!stale && context.now - entry.first < retention) break;
    entries.pop_front();
    if (!stale) context.forget(entry.second);
  }
  // A member that repeatedly dies and returns leaves stale entries in the middle of the queue, which the loop
  // above does not reach. Remove them once they dominate the queue.
  if (entries.size() > 2 * (members.size() - members.live_count()) + stale_entry_slack)
    std::erase_if(entries, [&](const auto& entry) { return is_stale(entry, departed_state, members); });
}

void reap_queue::tick(const swim_context& context) {
  if (!alarms_.is_due(alarm::sweep, context.now)) return;
  alarms_.set(alarm::sweep, context.now + std::min(sweep_interval, context.settings.reconnect_timeout));
  sweep(left_, state::left, std::min(left_retention, context.settings.reconnect_timeout), context);
  sweep(dead_, state::dead, context.settings.reconnect_timeout, context);
}

void reap_queue::reap_oldest(const swim_context& context) {
  while (!left_.empty() || !dead_.empty()) {
    const bool from_left = dead_.empty() || (!left_.empty() && left_.front() < dead_.front());
    auto& entries = from_left ? left_ : dead_;
    const auto [departed_at, node] = entries.front();
    entries.pop_front();
    const auto* record = context.table.find(node);
    if (record == nullptr || node == context.table.self_id() || is_live(record->state) ||
        record->state_since != departed_at)
      continue;
    return context.forget(node);
  }
}

}  // namespace troupe::membership
