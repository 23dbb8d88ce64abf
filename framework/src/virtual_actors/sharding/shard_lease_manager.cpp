#include "virtual_actors/sharding/shard_lease_manager.hpp"

#include <algorithm>
#include <utility>

namespace troupe::sharding {

namespace {

constexpr duration minority_grace = 1s;  // a wrong suspicion is refuted sooner
constexpr duration stranger_grace = 5s;  // news of a member comes sooner
constexpr duration leave_within = 1s;

/// So long the calls of a closing shard wait for a turn that is under way, which may itself wait for them.
/// Balance is not worth a long wait; a replica that leaves has no choice.
duration closes_for(unsigned reopened, bool is_leaving) {
  return 25ms * (1 << 2 * std::min(reopened, is_leaving ? 4u : 2u));
}
duration reopens_for(unsigned reopened, bool is_leaving) {
  return 250ms * (1 << std::min(reopened, is_leaving ? 0u : 4u));
}

}  // namespace

shard_lease_manager::shard_lease_manager(node_id self, std::uint64_t life, const options& settings,
                                         std::uint32_t shards)
    : self_(self), life_(life), settings_(settings), placed_(shards), seats_(shards) {
  known_.shards.resize(shards);
}

// --- What it learns ------------------------------------------------------------------------------------

void shard_lease_manager::see(membership_snapshot latest, time_point now) {
  view_ = std::move(latest);
  majority_.see(view_, now);
  note_strangers(now);
}

std::vector<shard> shard_lease_manager::learn(directory stored, time_point asked, time_point now) {
  TROUPE_INVARIANT(stored.shards.size() == seats_.size());
  const bool enrolled = is_enrolled_in(stored);
  if (enrolled && evicted_) on_probation_until_ = now + 3s;
  if (enrolled != is_enrolled()) evicted_ = enrolled ? std::nullopt : std::optional(now);
  const bool reshuffled = stored.bidders() != known_.bidders();
  known_ = std::move(stored);
  if (reshuffled) placed_ = place(known_.bidders(), static_cast<std::uint32_t>(seats_.size()));
  confirm(asked);
  note_strangers(now);

  std::vector<shard> over;
  std::int64_t moving = 0;
  for (shard which = 0; which < seats_.size(); ++which) {
    const auto& said = known_.shards[which];
    const term held = enrolled && said.holder == self_ ? said.term : 0;
    moving += held != 0 && placed_[which] != self_;
    if (held == seats_[which].term) continue;
    if (seats_[which].term != 0) over.push_back(which);
    const bool waits = said.unexpired > 0s;
    seats_[which] = {.term = held, .usable = waits ? now + said.unexpired * 11 / 10 : time_point{}};
  }
  if (reshuffled) {
    const auto within =
        is_leaving_ ? std::min(settings_.rebalance_window, leave_within) : settings_.rebalance_window;
    move_every_ = within / std::max<std::int64_t>(moving, 1);
    next_move_ = now;
  }
  return over;
}

void shard_lease_manager::leave() {
  is_leaving_ = true;
  for (auto& each : seats_) each.next = {};
}

void shard_lease_manager::note_strangers(time_point now) {
  const auto before = std::exchange(strangers_, {});
  for (const auto& each : known_.replicas) {
    // Those that have evicted this one are members, though it may never have met them.
    if (evicted_) majority_.count(each.self.node);
    const auto* const member = view_.find(each.self.node);
    if (member != nullptr && member->epoch >= each.self.epoch) continue;
    const auto noted = before.find(each.self);
    strangers_[each.self] = noted != before.end() ? noted->second : now;
  }
}

// --- What it wants -------------------------------------------------------------------------------------

std::optional<directory> shard_lease_manager::proposal(time_point now, std::uint64_t wall) const {
  auto next = known_;
  if (settings_.consistency == consistency::none)
    follow_view(next);
  else
    amend(next, now);
  // A store in which nothing was ever held, and in which others do not show up, is probably the wrong one.
  const bool is_untried = next.shards.front().term == 0 && unenrolled() != nullptr;
  if (!is_untried) {
    const auto bidders = next.bidders();
    next.assign(
        bidders == known_.bidders() ? placed_ : place(bidders, static_cast<std::uint32_t>(seats_.size())),
        wall);
  }
  return next != known_ ? std::optional(std::move(next)) : std::nullopt;
}

void shard_lease_manager::amend(directory& next, time_point now) const {
  if (!is_enrolled()) {
    if (!may_enrol(now)) return;
    const auto& own = *view_.find(self_);
    next.evict(self_);  // its former life
    next.replicas.push_back({{self_, own.epoch}, life_, own.name, own.weight, settings_.lease});
  }
  for (shard which = 0; which < seats_.size(); ++which)
    if (seats_[which].phase == phase::released) next.let_go(which);
  if (may_evict(now))
    for (const auto& other : known_.replicas)
      if (other.self.node != self_ && is_gone(other, now)) next.evict(other.self.node);
  if (!is_leaving_) return;
  for (auto& each : next.replicas)
    if (each.self.node == self_) each.weight = 0;
  if (std::none_of(next.shards.begin(), next.shards.end(),
                   [&](const holding& each) { return each.holder == self_; }))
    next.evict(self_);
}

/// The directory is this replica's alone: others are taken to let go at once.
void shard_lease_manager::follow_view(directory& next) const {
  next.replicas.clear();
  for (const auto& [node, member] : view_.members) {
    const auto weight = node == self_ && is_leaving_ ? 0 : member.weight;
    if (node == self_ || (weight > 0 && member.is <= presence::suspect))
      next.replicas.push_back({{node, member.epoch}, life_, member.name, weight});
  }
  for (shard which = 0; which < seats_.size(); ++which) {
    const auto holder = next.shards[which].holder;
    if (holder == self_ ? seats_[which].phase == phase::released : holder && holder != placed_[which])
      next.let_go(which);
  }
}

bool shard_lease_manager::may_enrol(time_point now) const {
  const auto* const own = view_.find(self_);
  if (is_leaving_ || own == nullptr || own->weight == 0 || is_outnumbered(now)) return false;
  return !evicted_ || now >= *evicted_ + (majority_.is_strict() ? 1s : 5s);
}

// Equal sides that do not see each other must not evict each other by turns. A replica of the losing one
// enrols now and then, and waits: if it is not evicted again, the winners are dead.
bool shard_lease_manager::may_evict(time_point now) const {
  if (majority_.lost_since() != never && settings_.minority == minority_policy::reject) return false;
  return majority_.is_strict() || (!evicted_ && now >= on_probation_until_);
}

bool shard_lease_manager::is_gone(const replica& other, time_point now) const {
  if (const auto unknown = strangers_.find(other.self); unknown != strangers_.end())
    return now >= unknown->second + stranger_grace;
  const auto& member = *view_.find(other.self.node);
  return member.is >= presence::dead || member.epoch > other.self.epoch;
}

const peer* shard_lease_manager::unenrolled() const {
  for (const auto& [node, member] : view_.members)
    if (node != self_ && member.weight > 0 && member.is <= presence::suspect && known_.find(node) == nullptr)
      return &member;
  return nullptr;
}

bool shard_lease_manager::should_move(shard which) const {
  return seats_[which].term != 0 && placed_[which] != self_ && (is_leaving_ || view_.reaches(placed_[which]));
}

bool shard_lease_manager::pace(time_point now, const std::function<bool(shard)>& has_actors) {
  bool any = false;
  for (shard which = 0; which < seats_.size(); ++which) {
    auto& held = seats_[which];
    if (held.phase == phase::closing && now >= held.next) {
      held.phase = phase::open;
      held.next = now + reopens_for(held.reopened++, is_leaving_);
    }
    if (held.phase == phase::open && !should_move(which)) continue;
    any = true;
    if (held.phase != phase::open || now < std::max(held.usable, held.next)) continue;
    if (has_actors(which)) {
      if (now < next_move_) continue;
      next_move_ += move_every_;
    }
    held.phase = phase::closing;
    held.next = now + closes_for(held.reopened, is_leaving_);
  }
  if (!any) next_move_ = now;
  return any;
}

void shard_lease_manager::advance(shard which) {
  auto& at = seats_[which].phase;
  TROUPE_INVARIANT(at == phase::closing || at == phase::emptying);
  at = at == phase::closing ? phase::emptying : phase::released;
}

// --- Seeing --------------------------------------------------------------------------------------------

bool shard_lease_manager::is_enrolled_in(const directory& that) const {
  const auto* const own = that.find(self_);
  return own != nullptr && own->life == life_;
}

bool shard_lease_manager::is_outnumbered(time_point now) const {
  return now - minority_grace >= majority_.lost_since() && settings_.minority == minority_policy::reject &&
         settings_.consistency != consistency::none;
}

shard_status shard_lease_manager::standing_of(shard which, time_point now) const {
  const auto& held = seats_[which];
  const auto holder = known_.shards[which].holder;
  if (held.term == 0) return holder && holder != self_ ? shard_status::elsewhere : shard_status::unsure;
  if (is_outnumbered(now)) return shard_status::unsure;
  const bool lets_in = held.phase == phase::open || (held.phase == phase::closing && held.allows_turns);
  const bool is_open = lets_in && now >= held.usable && may_answer(access_mode::read, now);
  return is_open ? shard_status::serving : shard_status::waiting;
}

bool shard_lease_manager::has_left() const {
  if (settings_.consistency != consistency::none) return is_leaving_ && !is_enrolled();
  return is_leaving_ &&
         std::all_of(seats_.begin(), seats_.end(), [](const seat& each) { return each.term == 0; });
}

std::string shard_lease_manager::trouble(time_point now) const {
  if (is_outnumbered(now))
    return "it reaches " + (view_.isolated ? "few" : std::to_string(majority_.reached())) + " of the " +
           std::to_string(majority_.known()) +
           " members that it knew; bring the others back, or see hosting.actors.minority";
  if (const auto* const other = unenrolled(); other != nullptr && is_enrolled())
    return other->name + " has not shown up in its store; all replicas need the same one";
  return "";
}

std::string shard_lease_manager::doubt(time_point now) const {
  if (auto why = trouble(now); !why.empty()) return why;
  if (is_leaving_) return "it is leaving";
  const auto* const own = view_.find(self_);
  if (own == nullptr) return "it has not found its cluster yet";
  if (own->weight == 0) return "it has not said that it is ready (node::mark_ready)";
  return "its store has not said so yet";
}

std::string shard_lease_manager::name_of(node_id node) const {
  if (const auto* const enrolled = known_.find(node)) return enrolled->name;
  if (const auto* const member = view_.find(node)) return member->name;
  return node ? to_hex(node.value) : "";
}

}  // namespace troupe::sharding
