#include "http/port/connection_table.hpp"

#include <tuple>

namespace troupe::http {

bool connection_table::connection::is_unused(time_point now) const {
  return !was_used && now - last_used >= std::chrono::seconds(1);
}

connection_table::admission connection_table::add(const client_address& source, time_point now) {
  const std::lock_guard lock(mutex_);
  const auto owner = counts_.try_emplace(source).first;
  ++owner->second;
  admission outcome;
  if (connections_.size() >= capacity_) {
    outcome.evicted = choose_victim(owner->second, now);
    if (!outcome.evicted) {
      release(owner);
      return outcome;
    }
    erase(*outcome.evicted);
  }
  outcome.accepted = ++last_id_;
  connections_.emplace(last_id_, connection{owner, now});
  return outcome;
}

std::optional<connection_id> connection_table::choose_victim(std::size_t source_count, time_point now) const {
  const auto rank = [now](const connection& candidate) {
    const bool is_unused = candidate.is_unused(now);
    return std::tuple(is_unused, is_unused ? 0 : candidate.owner->second, !candidate.is_busy,
                      now - candidate.last_used);
  };
  // The oldest connections are the likeliest victims, so the search need not cover a large table.
  auto best = connections_.begin();
  std::size_t idle = 0;
  for (auto next = best; next != connections_.end() && idle < 1000; ++next) {
    idle += !next->second.is_busy;
    if (rank(best->second) < rank(next->second)) best = next;
  }
  const auto& [id, victim] = *best;
  if (victim.is_busy && victim.owner->second <= source_count) return std::nullopt;
  return id;
}

void connection_table::remove(connection_id id) {
  const std::lock_guard lock(mutex_);
  erase(id);
}

void connection_table::erase(connection_id id) {
  if (const auto removed = connections_.extract(id)) release(removed.mapped().owner);
}

void connection_table::release(client_counts::iterator owner) {
  if (--owner->second == 0) counts_.erase(owner);
}

void connection_table::record_use(connection_id id, bool is_busy, time_point now) {
  const std::lock_guard lock(mutex_);
  const auto found = connections_.find(id);
  if (found == connections_.end()) return;
  found->second.is_busy = is_busy;
  found->second.was_used = true;
  found->second.last_used = now;
}

std::vector<connection_id> connection_table::unused_connections(time_point now) const {
  const std::lock_guard lock(mutex_);
  std::vector<connection_id> ids;
  for (const auto& [id, candidate] : connections_)
    if (candidate.is_unused(now)) ids.push_back(id);
  return ids;
}

}  // namespace troupe::http
