#include "membership/swim/isolation.hpp"

#include <string>
#include <utility>

#include "membership/swim/suspicion.hpp"
#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

std::size_t pings_at_once(const swim_context& at) {
  return at.settings.max_gossip_bytes / packet_overhead_bytes;
}

bool isolation::note_contact(const swim_context& at) {
  const auto before = std::exchange(last_contact_, at.now);
  if (!holds()) return false;
  begin_roll_call(at);
  if (at.now < before + bounds_of(at.settings, at.table.live()).longest) return false;
  since_ = at.now;
  return true;
}

void isolation::begin_roll_call(const swim_context& at) {
  if (at.settings.isolation_percent == 0 || partition_check_.open() || at.now < not_before_) return;
  not_before_ = at.now + bounds_of(at.settings, at.table.live()).longest;
  std::vector<identity> everybody;
  for (const auto& one : at.table.everybody())
    if (is_live(one.state) && one.self.node != at.table.self_id()) everybody.push_back(one.self);
  at.random.sample(everybody, everybody.size());
  partition_check_.begin(everybody, at.settings.max_probe_timeout, at.now);
}

bool isolation::count_first_answers(const swim_context& at) const {
  if (!holds() || !partition_check_.judges_few()) return false;
  const auto there = partition_check_.answered_first();
  const auto wanted =
      static_cast<std::size_t>(at.settings.isolation_percent) * partition_check_.asked_first();
  if (100 * there.size() < wanted) return false;
  for (const auto who : there) at.reached.note(who, answer::direct, at.now);
  return true;
}

std::vector<identity> isolation::call_roll(bool needed, const swim_context& at) {
  if (partition_check_.judges_few() && (partition_check_.is_needless() || !needed)) {
    not_before_ = at.now + bounds_of(at.settings, at.table.live()).shortest;
    partition_check_.close();
    return {};
  }
  for (const auto who :
       partition_check_.turn(pings_at_once(at), at.next_sequence, at.settings.gossip_interval, at.now)) {
    const auto* peer = at.table.find(who.node);
    if (peer == nullptr || peer->self != who || !is_live(peer->state)) continue;
    packet ping = at.start_ping(who);
    at.fill(ping, who, 0);
    ++at.counted.pings;
    at.send(peer->who->address, std::move(ping));
  }
  return partition_check_.over() ? conclude(at) : std::vector<identity>();
}

std::vector<identity> isolation::conclude(const swim_context& at) {
  const auto call = std::exchange(partition_check_, {});
  // What it suspects now does not begin the next one.
  not_before_ = at.now + bounds_of(at.settings, at.table.live()).longest;
  auto silent = call.silent();
  if (!call.is_conclusive() || silent.empty()) return {};
  at.note(std::to_string(call.present()) + " nodes answer this one, and " + std::to_string(silent.size()) +
          " do not: those are gone, or cut off");
  return silent;
}

}  // namespace troupe::membership
