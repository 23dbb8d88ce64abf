// The part of `request_queue` that keeps a `bottleneck` for each resource at which its handlers wait.
#include <algorithm>
#include <utility>

#include "admission/request_queue.hpp"

namespace troupe::admission {

namespace {

/// Each request is compared with all of them. If there are more, the method's adaptive limit takes over.
constexpr std::size_t max_limiting_spots = 256;

}  // namespace

request_queue::lane& request_queue::choose_lane(lane& origin, request_features features, time_point now) {
  lane* chosen = &origin;
  std::erase_if(limiting_spots_, [&](hot_spot* spot) {
    spot->limit.review(!spot->held.waiting.empty(), now);
    if (chosen == &origin && &spot->origin == &origin && spot->limit.applies_to(features))
      chosen = &spot->held;
    if (spot->limit.is_on()) return false;
    spot->is_listed = false;
    erase_if_unused(*spot);
    return true;
  });
  return *chosen;
}

void request_queue::begin_wait(const start& started, visit_list& visits, const void* resource,
                               request_features features, time_point now) {
  hot_spot* const entrance = started.source->spot;
  lane& origin = entrance != nullptr ? entrance->origin : *started.source;
  hot_spot& spot =
      spots_.try_emplace({&origin, resource}, origin, resource, started.timeout, clock_offset_).first->second;
  auto visit = std::ranges::find(visits, &spot, &visit_list::value_type::first);
  if (visit == visits.end()) {
    visit = visits.insert(visit, {&spot, {}});
    if (&spot != entrance) spot.limit.enter();
  }
  spot.limit.begin_wait(visit->second, features, started.source->limit.in_flight(), now);
  list_if_limiting(spot);
}

void request_queue::end_wait(const start& started, visit_list& visits, const void* resource, duration waited,
                             time_point now) {
  auto& [spot, visit] =
      *std::ranges::find(visits, resource, [](const auto& visited) { return visited.first->resource; });
  spot->limit.end_wait(visit, waited, started.source->limit.in_flight(), now);
  list_if_limiting(*spot);
}

void request_queue::list_if_limiting(hot_spot& spot) {
  if (spot.is_listed || !spot.limit.is_on() || limiting_spots_.size() >= max_limiting_spots) return;
  spot.is_listed = true;
  limiting_spots_.push_back(new_spot_ = &spot);
}

void request_queue::apply_new_limit(const std::function<request_features(std::uint32_t)>& features_of) {
  hot_spot* const spot = std::exchange(new_spot_, nullptr);
  if (spot == nullptr) return;
  auto &source = spot->origin.waiting, &held = spot->held.waiting;
  for (auto next = source.begin(); next != source.end();)
    if (const auto request = next++;
        !request->is_reentrant && spot->limit.applies_to(features_of(request->id)))
      held.splice(held.end(), source, request);
  std::erase_if(busy_lanes_, [&](const lane* busy) { return busy == &spot->held || busy->waiting.empty(); });
  if (!held.empty()) busy_lanes_.push_back(&spot->held);
}

void request_queue::leave_spots(const start& started, const visit_list& visits, duration latency) {
  hot_spot* entrance = started.source->spot;
  const auto leave = [&](hot_spot& spot, const bottleneck::visit& visit) {
    spot.limit.leave(visit, latency);
    // The waits vary as the limit probes. With their average, requests would start with too little time left.
    spot.held.mean_latency = std::max(spot.held.mean_latency, latency);
    erase_if_unused(spot);
  };
  for (const auto& [spot, visit] : visits) {
    if (spot == entrance) entrance = nullptr;
    leave(*spot, visit);
  }
  if (entrance != nullptr) leave(*entrance, {});
}

void request_queue::erase_if_unused(hot_spot& spot) {
  if (!spot.is_listed && spot.limit.is_idle() && spot.held.waiting.empty())
    spots_.erase({&spot.origin, spot.resource});
}

}  // namespace troupe::admission
