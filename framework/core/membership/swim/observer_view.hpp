// The member list of an observer: a client that does not gossip or probe, but copies the list of the member
// to which it subscribes (subscriber.hpp).
//
// A new full list replaces the old one, and a live member that it lacks counts as dead. There is one
// exception to copying: while the observer itself hears from a member that is reported dead, it only marks
// the member suspect. During a partition each side declares the other dead, but the observer may reach both.
//
// The view also copies the member's replicated value. A complete list replaces it, so that a client follows a
// cluster that has restarted with another value.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <troupe/time.hpp>

#include "membership/swim/member.hpp"
#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

class observer_view {
 public:
  /// The view holds at most `max_members`. When it is full, a new live member replaces one that has died or
  /// left. If all members are live, the new member is ignored.
  explicit observer_view(std::size_t max_members) : max_members_(max_members) {}

  const std::map<node_id, member>& members() const { return members_; }
  void copy_value_to(std::shared_ptr<replicated_value> value) { value_ = std::move(value); }
  /// Returns true once a full member list has been received.
  bool is_initialized() const { return initialized_; }
  /// Prevents `peer` from being marked dead before `until`. Call it after receiving data from the peer.
  void keep_alive_until(identity peer, time_point until);

  /// Applies a `list` or `changes` message, and appends the members that changed to `changed`.
  void apply(const sync_message& message, time_point now, std::vector<member>& changed);
  /// Marks the members as dead that are reported dead and have stopped responding to this observer.
  void tick(time_point now, std::vector<member>& changed);
  time_point next_deadline() const;

  /// Returns the addresses of the members that went from live to reported dead at or after `since`.
  std::vector<endpoint> lost_since(time_point since) const;

 private:
  bool apply_update(const update& member_update, time_point now);
  void remove_unlisted(time_point now, std::vector<member>& changed);
  bool set_state(member& record, state reported, node_id reporter, time_point now);
  time_point alive_until(node_id node) const;
  bool forget_departed_member();
  void forget(node_id node);

  std::size_t max_members_;
  std::map<node_id, member> members_;
  std::set<node_id> unlisted_;   // members that the current subscription has not mentioned yet
  std::set<node_id> overruled_;  // members that are reported dead, but are shown as suspect
  std::map<node_id, time_point> alive_until_;
  std::map<node_id, time_point> lost_at_;
  std::shared_ptr<replicated_value> value_ = std::make_shared<replicated_value>();
  std::optional<std::vector<std::string>> listed_entries_;  // set until the current list is complete
  bool initialized_ = false;
};

}  // namespace troupe::membership
