#include "membership/swim/observer_view.hpp"

#include <utility>

namespace troupe::membership {

using membership::member;
using membership::state;
using membership::sync_digest;

namespace {

sync_digest digest_of(const member& known) {
  return {known.id, known.incarnation, known.registration.version, known.state};
}

}  // namespace

std::optional<sync_digest> observer_view::find(node_id who) const {
  const auto found = members_.find(who);
  return found == members_.end() ? std::nullopt : std::optional(digest_of(found->second));
}

void observer_view::each(const std::function<void(const sync_digest&)>& visit) const {
  for (const auto& [who, known] : members_) visit(digest_of(known));
}

/// Nobody asks an observer for facts. Whoever does gets what makes no sense to anybody.
membership::update observer_view::fact_of(node_id who, with_document) const {
  membership::update fact;
  const auto& known = members_.at(who);
  fact.subject = known.id;
  fact.incarnation = known.incarnation;
  fact.state = known.state;
  fact.attributes = membership::make_attributes(known.name, known.address);
  return fact;
}

membership::sync_session observer_view::begin(endpoint with, membership::sync_message& opening) const {
  using membership::sync_session;
  sync_session session(sync_session::side::initiator, {}, with, members_max_);
  opening = session.open(*this);
  return session;
}

result<std::optional<membership::sync_message>> observer_view::receive(membership::sync_session& session,
                                                                       const membership::sync_message& what,
                                                                       time_point now,
                                                                       std::vector<member>& changed) {
  if (auto fine = session.admit(what); !fine) return fine.error();
  if (what.kind == membership::sync_kind::busy) {
    session.refuse();
    return std::optional<membership::sync_message>();
  }
  for (const auto& fact : what.facts) {
    if (fact.state == state::suspect) suspects_.insert(fact.subject.node);
    if (take(fact, now)) changed.push_back(members_.at(fact.subject.node));
  }
  for (const auto& stone : what.tombstones)
    if (const auto found = members_.find(stone.subject.node); found != members_.end() &&
                                                              found->second.id == stone.subject &&
                                                              stand(found->second, stone.state, {}, now))
      changed.push_back(found->second);
  auto outcome = session.answer(what, *this);
  if (!session.done()) return std::move(outcome.answer);
  made_ = true;
  // Suspects are named each time; whoever is not named any more was not at fault.
  for (auto& [who, known] : members_)
    if (known.state == state::suspect && !suspects_.contains(who) && stand(known, state::alive, {}, now))
      changed.push_back(known);
  suspects_.clear();
  return std::move(outcome.answer);
}

void observer_view::heard_from(identity who, time_point until) {
  if (const auto found = members_.find(who.node); found != members_.end() && found->second.id == who)
    lives_until_[who.node] = until;
}

bool observer_view::stand(member& known, state next, node_id accuser, time_point now) {
  if (next == state::dead && now < lives_until_[known.id.node]) {
    next = state::suspect;
    suspects_.insert(known.id.node);
  }
  if (known.state == next && known.reporter == accuser) return false;
  sums_.remove(digest_of(known));
  if (known.state != next) known.state_since = now;
  known.state = next;
  known.reporter = accuser;
  sums_.add(digest_of(known));
  return true;
}

/// False: nothing has changed.
bool observer_view::take(const membership::update& fact, time_point now) {
  const auto who = fact.subject.node;
  if (!fact.attributes || (!members_.contains(who) && members_.size() >= members_max_)) return false;
  const auto [place, is_new] = members_.try_emplace(who);
  auto& known = place->second;
  const auto newer_life = is_new || fact.subject.epoch > known.id.epoch;
  if (!newer_life && (fact.subject.epoch < known.id.epoch || fact.incarnation < known.incarnation))
    return false;
  if (!is_new) sums_.remove(digest_of(known));
  bool changed = newer_life || fact.incarnation > known.incarnation;
  if (newer_life) {
    known = {};
    known.id = fact.subject;
    known.state = fact.state;
    known.state_since = now;
  }
  known.incarnation = fact.incarnation;
  known.mode = fact.mode;
  known.worker_lag = fact.worker_lag;
  known.name = fact.attributes->name;
  known.address = fact.attributes->address;
  if (fact.registration && fact.registration->version > known.registration.version) {
    known.registration = *fact.registration;
    changed = true;
  }
  sums_.add(digest_of(known));
  return stand(known, fact.state, fact.reporter, now) || changed;
}

}  // namespace troupe::membership
