#include "balancing/replica_table.hpp"

#include <utility>

#include <troupe/base/hash.hpp>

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
  ring_.add(entry.hash, i);
  ++version_;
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
  ring_.remove(entry.hash, replica);
  free_indices_.push_back(replica);
  ++version_;
}

bool replica_table::set_flag(replica_index replica, health_flag flag, bool value) {
  const auto bit = static_cast<std::uint8_t>(flag);
  std::uint8_t& flags = slots_[replica].flags;
  const auto new_flags = static_cast<std::uint8_t>(value ? flags | bit : flags & ~bit);
  if (new_flags == flags) return false;
  flags = new_flags;
  return true;
}

}  // namespace troupe::balancing
