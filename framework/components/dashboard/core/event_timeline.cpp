#include "dashboard/core/event_timeline.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "dashboard/core/text_format.hpp"

namespace troupe::dashboard {

namespace {

std::string describe_event(const membership::past_event& change) {
  const auto by_reporter = change.reporter_name.empty() ? "" : " by " + change.reporter_name;
  switch (change.kind) {
    case membership::event_kind::joined:
      return "joined";
    case membership::event_kind::changed:
      break;
    case membership::event_kind::suspected:
      return "was suspected" + by_reporter;
    case membership::event_kind::refuted:
      return "is alive again";
    case membership::event_kind::died:
      return "was declared dead" + by_reporter;
    case membership::event_kind::left:
      return "shut down gracefully";
    case membership::event_kind::forgotten:
      return "was removed from the member list";
  }
  std::string text = "is " + std::string(to_string(change.subject.mode));
  // Every node hosts the admin service.
  if (change.service_count > 1)
    text += ", hosts " + pluralize(static_cast<double>(change.service_count - 1), "service");
  return text;
}

}  // namespace

void event_timeline::add_membership_event(const membership::past_event& change, bool is_restart) {
  // Such a change would only repeat the event that made the member suspect or dead.
  if (change.kind == membership::event_kind::changed && change.subject.state != membership::state::alive)
    return;
  auto description = is_restart ? "restarted" : describe_event(change);
  // Skip a change that reads the same as the node's previous event. This happens because the description
  // omits some details, such as the health of each service.
  const auto previous =
      std::find_if(membership_events_.rbegin(), membership_events_.rend(),
                   [&](const event& entry) { return entry.nodes.contains(change.subject.name); });
  if (change.kind == membership::event_kind::changed && !is_restart &&
      previous != membership_events_.rend() && previous->description == description)
    return;
  append(membership_events_, {.time = change.time,
                              .kind = std::string(is_restart ? "restarted" : to_string(change.kind)),
                              .nodes = {change.subject.name},
                              .description = std::move(description)});
}

void event_timeline::add_action(time_point time, const std::string& node, const std::string& service,
                                const std::string& description) {
  constexpr duration merge_window = 3s;
  for (auto earlier = actions_.rbegin(); earlier != actions_.rend(); ++earlier) {
    if (earlier->description == description && std::chrono::abs(earlier->time - time) <= merge_window) {
      earlier->nodes.insert(node);
      return;
    }
    if (earlier->nodes.contains(node)) break;  // Merging would change the order of this node's actions.
  }
  append(actions_,
         {.time = time, .kind = "action", .nodes = {node}, .service = service, .description = description});
}

void event_timeline::append(std::deque<event>& list, event added) {
  added.id = ++last_id_;
  list.push_back(std::move(added));
  if (list.size() > max_events) list.pop_front();
}

}  // namespace troupe::dashboard
