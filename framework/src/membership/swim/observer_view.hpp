// The member list of an observer: a client that does not gossip or probe, but pulls changes from members by
// comparing member lists with them (sync.hpp).
//
// If members disagree about a node, the report with the later process start (epoch) and then the higher SWIM
// incarnation wins (precedence.hpp). For the same incarnation, the state received last wins. There is one
// exception: if the observer has recently heard from a member that is reported dead, it only marks the member
// suspect. During a partition each side declares the other dead, but the observer may reach both.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/membership/swim/member.hpp>

#include "membership/swim/sync.hpp"

namespace troupe::membership {

class observer_view final : public membership::sync_view {
 public:
  /// The view holds at most `max_members`. When it is full, a new live member replaces one that has died or
  /// left. If all members are live, the new member is ignored.
  explicit observer_view(std::size_t max_members) : max_members_(max_members) {}

  const std::map<node_id, membership::member>& members() const { return members_; }
  /// Returns true once the member list has been fetched from a cluster member for the first time.
  bool is_initialized() const { return initialized_; }
  /// Prevents `peer` from being marked dead before `until`. Call it after receiving data from the peer.
  void keep_alive_until(identity peer, time_point until);

  /// Starts fetching member list changes from the member at `peer_address`. Stores the first message to send
  /// in `opening`.
  membership::sync_session begin(endpoint peer_address, membership::sync_message& opening) const;
  /// Applies one message of a member list exchange, and returns the reply to send, if any. Appends the
  /// members that changed to `changed`. Returns an error if the message is invalid.
  result<std::optional<membership::sync_message>> receive(membership::sync_session& session,
                                                          const membership::sync_message& message,
                                                          time_point now,
                                                          std::vector<membership::member>& changed);

  const membership::view_digest& digest() const override { return digest_; }
  std::size_t size() const override { return members_.size(); }
  std::optional<membership::sync_digest> find(node_id node) const override;
  void for_each(const std::function<void(const membership::sync_digest&)>& visit) const override;
  std::optional<membership::claim> tombstone_of(node_id) const override { return std::nullopt; }
  membership::update update_of(node_id node, with_registration include) const override;

 private:
  bool forget_departed_member();
  bool apply_update(const membership::update& member_update, time_point now);
  bool set_state(membership::member& record, membership::state new_state, node_id reporter, time_point now);

  std::size_t max_members_;
  std::map<node_id, membership::member> members_;
  /// The members that a peer has reported as suspect in the current fetch of the member list (sync).
  std::set<node_id> suspects_;
  std::map<node_id, time_point> alive_until_;
  membership::view_digest digest_;
  bool initialized_ = false;
};

}  // namespace troupe::membership
