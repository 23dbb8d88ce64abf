#include "virtual_actors/instance/suspect_limiter.hpp"

#include <algorithm>
#include <utility>

namespace troupe::virtual_actors {

void suspect_limiter::enlist(const std::string& actor, time_point now) {
  const std::lock_guard lock(mutex_);
  if (now - std::exchange(last_enlisted_, now) > 10s) enlisted_.clear();
  enlisted_.insert(actor);
}

suspect_limiter::permit suspect_limiter::try_start(std::uint32_t last_limit) {
  const std::lock_guard lock(mutex_);
  const auto enlisted = static_cast<std::uint32_t>(enlisted_.size());
  const auto limit = std::max((last_limit != 0 ? std::min(last_limit, enlisted) : enlisted) / 2, 1u);
  running_.remove_if([](const auto& other) { return other.expired(); });
  if (running_.size() >= limit) return nullptr;
  for (const auto& other : running_)
    if (const auto held = other.lock(); held && running_.size() >= *held) return nullptr;
  auto granted = std::make_shared<const std::uint32_t>(limit);
  running_.emplace_back(granted);
  return granted;
}

}  // namespace troupe::virtual_actors
