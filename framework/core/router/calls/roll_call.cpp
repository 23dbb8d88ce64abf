#include "router/calls/roll_call.hpp"

#include <algorithm>
#include <utility>

#include "router/calls/timer_wheel.hpp"

namespace troupe::router {

namespace {

/// How long a response may take, in addition to two round trips. A routine ping gets longer, because nothing
/// else suggests a failure, and a late one costs a ping to each neighbor.
constexpr duration asked_patience = 20ms, routine_patience = 100ms;
constexpr duration max_round_trip = 250ms;
/// A response counts as current for this long.
constexpr duration recent = 10ms;

}  // namespace

void roll_call::await_answer(node_state& node, duration patience, time_point now) {
  auto& contact = node.contact;
  if (contact.pinged_at == never) {
    contact.pinged_at = now;
    awaited_.push_back(node.self.node);
  }
  contact.answer_due = std::min(contact.answer_due, now + patience + 2 * contact.round_trip.value_or(0s));
  next_due_ = std::min(next_due_, contact.answer_due);
}

void roll_call::on_pong(node_state& node, time_point now) {
  const auto before = node.contact;
  if (before.pinged_at == never) return;
  // The estimate grows slowly, because a pause makes one sample far too long.
  const duration limit = before.round_trip ? 2 * *before.round_trip + 1ms : max_round_trip;
  node.contact = {.last_answered = now,
                  .round_trip = std::min({now - before.pinged_at, limit, max_round_trip})};
  std::erase(awaited_, node.self.node);
  if (awaited_.empty()) next_due_ = never;
  if (before.is_silent) services_.update_health(node);
}

void roll_call::on_keepalive_ping(node_state& node, time_point now) {
  if (node.contact.pinged_at == never) await_answer(node, routine_patience, now);
}

void roll_call::on_stall(const call_state& call, time_point now, actions& out) {
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    if (!call.states[i].in_flight || call.states[i].has_stalled) continue;
    node_state* const node = nodes_.find(call.records[i].node);
    if (node == nullptr || node->is_local || node->contact.is_asked) continue;
    if (node->seems_lost()) {
      ask_replicas(call.spec.service, now - recent, now, out);
    } else if (node->contact.last_answered <= now - recent) {
      if (node->contact.pinged_at == never) out.emplace_back(ping{node->self.node});
      await_answer(*node, asked_patience, now);
    }
  }
}

void roll_call::ask_replicas(service_ref service, time_point since, time_point now, actions& out) {
  const service_state& state = services_[service];
  for (std::uint32_t position = 0; position < state.replica_count; ++position) {
    node_state& node = *nodes_.find(state.replicas.node_of(state.replicas.nth_by_hash(position)));
    if (node.is_local || node.link != link_state::up || node.contact.is_asked ||
        node.contact.last_answered > since)
      continue;
    node.contact.is_asked = true;
    await_answer(node, asked_patience, now);
    out.emplace_back(ping{node.self.node});
  }
}

void roll_call::tick(time_point now, actions& out) {
  if (now < next_due_) return;
  next_due_ = never;
  for (const auto id : std::exchange(awaited_, {})) {
    node_state* const node = nodes_.find(id);
    if (node == nullptr || node->contact.pinged_at == never) continue;  // Its connection has closed.
    auto& contact = node->contact;
    if (now < contact.answer_due) {
      awaited_.push_back(id);
      next_due_ = std::min(next_due_, contact.answer_due);
      continue;
    }
    contact.is_silent = true;
    services_.update_health(*node);
    contact.is_asked = true;
    for (const auto& replica : node->replicas)
      if (services_[replica.service].is_in_use) ask_replicas(replica.service, contact.pinged_at, now, out);
  }
}

time_point wait_for_answer(const call_state& call, const balancing::picked_replica& picked,
                           const service_state& service, const node_table& nodes, time_point now) {
  if (service.replica_count <= call.counted_attempts() + 1) return never;  // There is no choice.
  // Waking the calls with the first response would send all of them to that replica.
  const auto& target = nodes.find(service.replicas.node_of(picked.replica))->contact;
  if (target.is_asked) return now + (target.is_silent ? asked_patience : timer_wheel::tick);
  for (std::size_t i = 0; i < call.states.size(); ++i) {
    // The response of the call's own node decides whether the others must be asked.
    const node_state* const own =
        call.states[i].has_stalled && call.states[i].in_flight ? nodes.find(call.records[i].node) : nullptr;
    if (own != nullptr && own->contact.pinged_at != never && !own->contact.is_asked)
      return now + timer_wheel::tick;
  }
  return never;
}

}  // namespace troupe::router
