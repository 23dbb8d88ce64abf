#include "membership/swim/open_suspicions.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace troupe::membership {

template <class Edit>
void open_suspicions::modify(node_id node, Edit&& edit) {
  const auto found = suspicions_.find(node);
  if (found == suspicions_.end()) return;
  by_deadline_.erase({found->second.deadline(), node});
  edit(found->second);
  by_deadline_.emplace(found->second.deadline(), node);
}

void open_suspicions::add(node_id node, suspicion entry) {
  remove(node);
  by_deadline_.emplace(entry.deadline(), node);
  suspicions_.emplace(node, std::move(entry));
}

void open_suspicions::remove(node_id node) {
  const auto found = suspicions_.find(node);
  if (found == suspicions_.end()) return;
  by_deadline_.erase({found->second.deadline(), node});
  suspicions_.erase(found);
}

const suspicion* open_suspicions::find(node_id node) const {
  const auto found = suspicions_.find(node);
  return found == suspicions_.end() ? nullptr : &found->second;
}

bool open_suspicions::confirm(node_id node, node_id reporter, reporter_trust trust, time_point now) {
  bool shortened = false;
  modify(node, [&](suspicion& entry) { shortened = entry.confirm(reporter, trust, now); });
  return shortened;
}

void open_suspicions::postpone(node_id node, duration delay) {
  modify(node, [&](suspicion& entry) { entry.postpone(delay); });
}

void open_suspicions::record_recheck(node_id node) {
  modify(node, [&](suspicion& entry) { entry.record_recheck(); });
}

void open_suspicions::set_verified(node_id node, bool value) {
  modify(node, [&](suspicion& entry) { entry.set_verified(value); });
}

template <class Edit>
void open_suspicions::modify_all(Edit&& edit) {
  by_deadline_.clear();
  for (auto& [node, entry] : suspicions_) {
    edit(entry);
    by_deadline_.emplace(entry.deadline(), node);
  }
}

void open_suspicions::postpone_all(duration delay) {
  modify_all([&](suspicion& entry) { entry.postpone(delay); });
}

void open_suspicions::restart_all(time_point now) {
  modify_all([&](suspicion& entry) { entry.restart(now); });
}

void open_suspicions::clear_all_verified() {
  modify_all([](suspicion& entry) { entry.set_verified(false); });
}

time_point open_suspicions::batch_deadline(duration window) const {
  if (by_deadline_.empty()) return never;
  return std::prev(
             by_deadline_.upper_bound({by_deadline_.begin()->first + window, node_id{~std::uint64_t{0}}}))
      ->first;
}

std::vector<node_id> open_suspicions::expired(time_point now) const {
  std::vector<node_id> nodes;
  for (const auto& [deadline, node] : by_deadline_) {
    if (deadline > now) break;
    nodes.push_back(node);
  }
  return nodes;
}

std::vector<node_id> open_suspicions::reported_only_by(node_id reporter) const {
  std::vector<node_id> nodes;
  for (const auto& [node, entry] : suspicions_)
    if (entry.is_reported_only_by(reporter)) nodes.push_back(node);
  return nodes;
}

bool open_suspicions::has_confirmed() const {
  return std::any_of(suspicions_.begin(), suspicions_.end(),
                     [](const auto& entry) { return entry.second.is_confirmed(); });
}

}  // namespace troupe::membership
