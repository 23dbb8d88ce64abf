#include "membership/swim/dissemination.hpp"

#include <algorithm>
#include <utility>

namespace troupe::membership {

namespace {

/// The search for updates to put in a packet stops after it has skipped this many queued updates as too large
/// or redundant.
constexpr int max_skipped = 64;

/// Returns how many times a newly queued update is treated as having been sent already. The least-sent
/// updates are gossiped first, so a higher number delays the update.
constexpr int transmit_penalty(broadcast_priority priority) {
  if (priority <= broadcast_priority::failure) return 0;
  return priority == broadcast_priority::incarnation ? 3 : 1;
}

}  // namespace

void dissemination::enqueue(update payload, broadcast_priority priority, int transmit_limit) {
  if (payload.registration && size_bound(payload) > max_update_bytes_) payload.registration.reset();
  const node_id subject = payload.subject.node;
  if (const auto found = entries_.find(subject); found != entries_.end()) {
    priority = std::min(priority, found->second.position.priority);
    // Carry over the service list (registration) from the replaced update, because it may not have reached
    // all members yet.
    auto& previous = found->second.payload;
    if (!payload.registration && previous.registration && previous.subject == payload.subject &&
        payload.state == state::alive && previous.registration_version == payload.registration_version)
      payload.registration = std::move(previous.registration);
  }
  remove(subject);
  const rank position{transmit_penalty(priority), priority, next_age_--, subject};
  const auto bytes = size_bound(payload);
  order_.insert(position);
  bytes_ += bytes;
  entries_.emplace(subject, entry{std::move(payload), bytes, transmit_limit, transmit_limit, position});
  if (entries_.size() <= max_entries_) return;
  ++dropped_;
  remove(order_.rbegin()->subject);
}

void dissemination::append_pending(std::size_t available_bytes, node_id receiver,
                                   std::vector<update>& updates) {
  const auto initial_size = updates.size();
  const auto is_included = [&](node_id subject) {
    return std::any_of(updates.begin(), updates.begin() + static_cast<std::ptrdiff_t>(initial_size),
                       [&](const update& included) { return included.subject.node == subject; });
  };
  const auto smallest_bytes = size_bound(update{});  // the size of an empty update
  std::vector<node_id> taken;
  int skipped = 0;
  for (const auto& position : order_) {
    if (available_bytes < smallest_bytes || skipped > max_skipped) break;
    const auto& candidate = entries_.at(position.subject);
    const bool is_redundant = position.subject == receiver && candidate.payload.state == state::alive;
    if (candidate.bytes > available_bytes || is_redundant || is_included(position.subject)) {
      ++skipped;
      continue;
    }
    available_bytes -= candidate.bytes;
    updates.push_back(candidate.payload);
    taken.push_back(position.subject);
  }
  for (const auto subject : taken) {
    auto& sent = entries_.at(subject);
    order_.erase(sent.position);
    ++sent.position.transmit_count;
    if (--sent.transmits_left > 0) {
      order_.insert(sent.position);
      continue;
    }
    // A suspicion is not kept for `append_retired`, because it does not affect the member list hash.
    bytes_ -= sent.bytes;
    sent.transmits_left = sent.transmit_limit;
    if (sent.payload.state != state::suspect) retired_.push_front(std::move(sent));
    if (retired_.size() > max_retired) retired_.pop_back();
    entries_.erase(subject);
  }
}

void dissemination::append_retired(std::size_t available_bytes, node_id receiver,
                                   std::vector<update>& updates) {
  for (auto& retired : retired_) {
    if (retired.bytes > available_bytes || retired.payload.subject.node == receiver) continue;
    available_bytes -= retired.bytes;
    --retired.transmits_left;
    updates.push_back(retired.payload);
  }
  std::erase_if(retired_, [](const entry& retired) { return retired.transmits_left <= 0; });
}

void dissemination::remove(node_id subject) {
  std::erase_if(retired_, [&](const entry& retired) { return retired.payload.subject.node == subject; });
  const auto found = entries_.find(subject);
  if (found == entries_.end()) return;
  order_.erase(found->second.position);
  bytes_ -= found->second.bytes;
  entries_.erase(found);
}

void dissemination::clear() {
  entries_.clear();
  bytes_ = 0;
  order_.clear();
  retired_.clear();
}

}  // namespace troupe::membership
