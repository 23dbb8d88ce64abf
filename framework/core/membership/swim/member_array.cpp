#include "membership/swim/member_array.hpp"

#include <utility>

#include <troupe/ids.hpp>

namespace troupe::membership {

namespace {

constexpr std::size_t min_slots = 16;

std::uint32_t tag_of(node_id node) { return static_cast<std::uint32_t>(mix(node.value)); }

}  // namespace

std::size_t member_array::slot_of(node_id node) const {
  const std::size_t mask = slots_.size() - 1;
  const auto tag = tag_of(node);
  const auto holds_other_node = [&](const hash_slot& entry) {
    return entry.position != no_position && (entry.tag != tag || records_[entry.position].id.node != node);
  };
  std::size_t slot = tag & mask;
  while (holds_other_node(slots_[slot])) slot = (slot + 1) & mask;
  return slot;
}

std::uint32_t member_array::position_of(node_id node) const {
  return slots_.empty() ? no_position : slots_[slot_of(node)].position;
}

void member_array::grow_index_if_needed() {
  if (4 * (records_.size() + 1) <= 3 * slots_.size()) return;
  slots_.assign(std::max(min_slots, 2 * slots_.size()), hash_slot{});
  for (std::uint32_t index = 0; index < records_.size(); ++index) {
    const auto node = records_[index].id.node;
    slots_[slot_of(node)] = {index, tag_of(node)};
  }
}

void member_array::swap(std::uint32_t first, std::uint32_t second) {
  if (first == second) return;
  const auto slot = slot_of(records_[first].id.node);
  const auto other_slot = slot_of(records_[second].id.node);
  std::swap(records_[first], records_[second]);
  std::swap(slots_[slot].position, slots_[other_slot].position);
}

/// Moves the record at `index` to the part of the array that holds live members, and returns its new
/// position. To make its place in the probe order uniformly random, the record may be put among the members
/// already probed in this round, with a probability equal to their fraction of the live members.
std::uint32_t member_array::move_to_live(std::uint32_t index, random_source& random) {
  swap(index, live_count_);
  index = live_count_++;
  if (random.below(live_count_) >= probed_count_) return index;
  swap(index, probed_count_);
  return probed_count_++;
}

std::uint32_t member_array::move_to_departed(std::uint32_t index) {
  if (index < probed_count_) {
    swap(index, --probed_count_);
    index = probed_count_;
  }
  swap(index, --live_count_);
  return live_count_;
}

member_record& member_array::insert(member_record record, random_source& random) {
  grow_index_if_needed();
  auto index = static_cast<std::uint32_t>(records_.size());
  const auto node = record.id.node;
  slots_[slot_of(node)] = {index, tag_of(node)};
  records_.push_back(std::move(record));
  if (is_live(records_[index].state)) index = move_to_live(index, random);
  return records_[index];
}

void member_array::erase(node_id node) {
  auto index = position_of(node);
  if (index == no_position) return;
  if (index < live_count_) index = move_to_departed(index);
  swap(index, static_cast<std::uint32_t>(records_.size() - 1));
  const std::size_t mask = slots_.size() - 1;
  auto hole = slot_of(node);
  records_.pop_back();
  slots_[hole] = {};
  // Shift displaced entries back into the hole, so that lookups need no deletion markers.
  for (auto slot = (hole + 1) & mask; slots_[slot].position != no_position; slot = (slot + 1) & mask) {
    const std::size_t home = slots_[slot].tag & mask;
    if (((slot - home) & mask) < ((slot - hole) & mask)) continue;
    slots_[hole] = std::exchange(slots_[slot], hash_slot{});
    hole = slot;
  }
}

member_record& member_array::set_state(node_id node, state new_state, random_source& random) {
  auto index = position_of(node);
  records_[index].state = new_state;
  if (is_live(new_state) && index >= live_count_)
    index = move_to_live(index, random);
  else if (!is_live(new_state) && index < live_count_)
    index = move_to_departed(index);
  return records_[index];
}

const member_record* member_array::next_probe_target(node_id local_node, random_source& random) {
  for (std::uint32_t tries = 0; tries <= 2 && live_count_ > 0; ++tries) {
    if (probed_count_ >= live_count_) probed_count_ = 0;
    swap(probed_count_, probed_count_ + random.below(live_count_ - probed_count_));
    const auto& candidate = records_[probed_count_++];
    if (candidate.id.node != local_node) return &candidate;
  }
  return nullptr;
}

}  // namespace troupe::membership
