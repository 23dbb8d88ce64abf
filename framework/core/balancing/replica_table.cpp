#include "balancing/replica_table.hpp"

#include <algorithm>
#include <utility>

namespace troupe::balancing {

replica_index replica_table::add(replica_info attributes) {
  auto i = static_cast<replica_index>(slots_.size());
  if (free_indices_.empty()) {
    slots_.emplace_back();
    infos_.emplace_back();
  } else {
    i = free_indices_.back();
    free_indices_.pop_back();
  }
  slot& entry = slots_[i];
  entry.hash = hash_of(&attributes.node.value, sizeof attributes.node.value);
  ++entry.generation;
  entry.flags = static_cast<std::uint8_t>(health_flag::unreachable);
  entry.distance = attributes.distance;
  infos_[i] = std::move(attributes);
  const auto hash_of_replica = [this](replica_index replica) { return hash(replica); };
  by_hash_.insert(std::ranges::upper_bound(by_hash_, entry.hash, {}, hash_of_replica), i);
  return i;
}

void replica_table::update_info(replica_index replica, replica_info attributes) {
  slots_[replica].distance = attributes.distance;
  infos_[replica] = std::move(attributes);
}

void replica_table::remove(replica_index replica) {
  slot& entry = slots_[replica];
  ++entry.generation;
  entry.flags =
      static_cast<std::uint8_t>(health_flag::absent) | static_cast<std::uint8_t>(health_flag::unreachable);
  std::erase(by_hash_, replica);
  free_indices_.push_back(replica);
}

bool replica_table::set_flag(replica_index replica, health_flag flag, bool value) {
  const auto bit = static_cast<std::uint8_t>(flag);
  std::uint8_t& flags = slots_[replica].flags;
  const auto new_flags = static_cast<std::uint8_t>(value ? flags | bit : flags & ~bit);
  return std::exchange(flags, new_flags) != new_flags;
}

}  // namespace troupe::balancing
