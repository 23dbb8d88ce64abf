#include "balancing/replica_table.hpp"

#include <utility>

#include <troupe/base/hash.hpp>

namespace troupe::balancing {

replica_index replica_table::add(replica_info facts) {
  auto i = static_cast<replica_index>(places_.size());
  if (free_.empty()) {
    places_.emplace_back();
    facts_.emplace_back();
  } else {
    i = free_.back();
    free_.pop_back();
  }
  place& it = places_[i];
  it.hash = hash_of(&facts.node.value, sizeof facts.node.value);
  ++it.life;
  it.standing = static_cast<std::uint8_t>(health_flag::unreachable);
  it.distance = facts.distance;
  facts_[i] = std::move(facts);
  ring_.add(it.hash, i);
  ++generation_;
  return i;
}

void replica_table::describe(replica_index replica, replica_info facts) {
  places_[replica].distance = facts.distance;
  facts_[replica] = std::move(facts);
}

void replica_table::remove(replica_index replica) {
  place& it = places_[replica];
  ++it.life;
  it.standing =
      static_cast<std::uint8_t>(health_flag::absent) | static_cast<std::uint8_t>(health_flag::unreachable);
  ring_.remove(it.hash, replica);
  free_.push_back(replica);
  ++generation_;
}

bool replica_table::set(replica_index replica, health_flag what, bool holds) {
  const auto bit = static_cast<std::uint8_t>(what);
  std::uint8_t& now = places_[replica].standing;
  const auto wanted = static_cast<std::uint8_t>(holds ? now | bit : now & ~bit);
  if (wanted == now) return false;
  now = wanted;
  return true;
}

}  // namespace troupe::balancing
