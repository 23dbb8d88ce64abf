#include "membership/swim/graceful_leave.hpp"

#include <algorithm>
#include <utility>

#include "membership/swim/swim_context.hpp"

namespace troupe::membership {

namespace {

/// Of so many the one that started first is told: whoever has been there for long is the likeliest to stay,
/// and to pass it on.
constexpr std::size_t candidates_each = 3;
/// So many others hear of it besides, and are not waited for.
constexpr std::size_t told_in_passing = 64;
/// Who has not answered so many times may be gone, and nobody knows it yet.
constexpr std::ptrdiff_t asked_at_most = 3;

bool contains(const std::vector<node_id>& all, node_id who) {
  return std::find(all.begin(), all.end(), who) != all.end();
}

}  // namespace

void graceful_leave::begin(const swim_context& at) {
  ends_ = at.now + leave_limit;
  say(at);
  tell_others(at);
}

/// When a whole cluster ends, most are gone before the last ones ask them. Those have to know it by then: who
/// left a moment ago may still be waiting, and who is there may be about to leave.
void graceful_leave::tell_others(const swim_context& at) const {
  const auto& all = at.table.everybody();
  std::vector<node_id> others;
  for (const auto& one : all)
    if (one.state == state::left && one.since + leave_limit > at.now && one.self.node != at.table.self_id() &&
        others.size() < told_in_passing)
      others.push_back(one.self.node);
  const auto is_news_to = [&](const known_node& one) { return times_asked(one.self.node) == 0; };
  for (const auto who : all.pick(told_in_passing, at.random, is_news_to)) others.push_back(who);
  for (const auto who : others) {
    const auto& peer = *at.table.find(who);
    packet news = at.start(packet_kind::gossip);
    news.updates.push_back(at.table.describe(at.table.self(), carry::version_only));
    at.fill(news, peer.self);
    at.send(peer.who->address, std::move(news));
  }
}

/// To as many as have not acknowledged yet, others each time: some of them may be gone themselves.
void graceful_leave::say(const swim_context& at) {
  alarms_.clear(alarm::repeat);
  const auto enough = wanted(at);
  if (at.now >= ends_ || acknowledged_.size() >= enough) return;
  const auto missing = enough - acknowledged_.size();
  auto told = at.table.everybody().pick(missing * candidates_each, at.random, [&](const known_node& one) {
    return times_asked(one.self.node) < asked_at_most && !contains(acknowledged_, one.self.node) &&
           !contains(excused_, one.self.node);
  });
  if (told.empty()) return;
  std::sort(told.begin(), told.end(), [&](node_id one, node_id other) {
    return at.table.find(one)->self.epoch < at.table.find(other)->self.epoch;
  });
  told.resize(std::min(told.size(), missing));
  for (const auto who : told) {
    const auto& peer = *at.table.find(who);
    packet ping = at.start_ping(peer.self);
    asked_[ping.sequence] = who;
    ping.updates.push_back(at.table.describe(at.table.self(), carry::version_only));
    at.fill(ping, peer.self);
    at.send(peer.who->address, std::move(ping));
  }
  alarms_.set(alarm::repeat, std::min(at.now + at.settings.max_probe_timeout / 2, ends_));
}

void graceful_leave::receive_ack(const packet& ack, const swim_context& at) {
  const auto found = asked_.find(ack.sequence);
  if (found == asked_.end() || found->second != ack.from.node) return;
  asked_.erase(found);
  excuse_gone(ack, at);
  if (contains(acknowledged_, ack.from.node) || contains(excused_, ack.from.node)) return;
  acknowledged_.push_back(ack.from.node);
  if (acknowledged_.size() >= wanted(at)) alarms_.clear(alarm::repeat);
}

std::ptrdiff_t graceful_leave::times_asked(node_id who) const {
  return std::count_if(asked_.begin(), asked_.end(), [&](const auto& ping) { return ping.second == who; });
}

std::size_t graceful_leave::wanted(const swim_context& at) const {
  return std::min(static_cast<std::size_t>(at.settings.leave_fanout), at.table.live() - excused_.size());
}

void graceful_leave::excuse(node_id who, const swim_context& at) {
  const auto* const known = at.table.find(who);
  if (known == nullptr || !is_live(known->state) || contains(excused_, who)) return;
  excused_.push_back(who);
  if (acknowledged_.size() >= wanted(at)) alarms_.clear(alarm::repeat);
}

void graceful_leave::excuse_gone(const packet& incoming, const swim_context& at) {
  for (const auto& fact : incoming.updates)
    if (!is_live(fact.state) && fact.subject.node != at.table.self_id()) excuse(fact.subject.node, at);
}

void graceful_leave::hear(const packet& incoming, const endpoint& reply_to, const swim_context& at) {
  excuse_gone(incoming, at);
  if (incoming.kind != packet_kind::ping || !contains(excused_, incoming.from.node)) return;
  packet ack = at.start(packet_kind::ack);
  ack.sequence = incoming.sequence;
  ack.target = at.table.own();
  // It will not pass on what it has been told: that goes to somebody who stays.
  ack.updates.push_back(at.table.describe(at.table.self(), carry::version_only));
  at.send(reply_to, std::move(ack));
}

void graceful_leave::tick(const swim_context& at) {
  if (alarms_.due(alarm::repeat, at.now)) say(at);
}

}  // namespace troupe::membership
