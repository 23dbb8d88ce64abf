// What an observer knows: it takes part in nothing, asks members for what has changed, and believes them.
//
// Of what several members say the newer holds (membership/swim/precedence.hpp); of states at one incarnation,
// what was said last. But whom it hears itself is no worse than suspect: in a partition each side says that
// the other is dead, and an observer may reach both.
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
  /// Whoever comes after `max_members` is not seen.
  explicit observer_view(std::size_t max_members) : members_max_(max_members) {}

  const std::map<node_id, membership::member>& members() const { return members_; }
  /// Whether a member has answered yet.
  bool made() const { return made_; }
  /// Something has come from it on a link: it is not dead before `until`.
  void heard_from(identity who, time_point until);

  membership::sync_session begin(endpoint with, membership::sync_message& opening) const;
  /// What to send back; `changed` gets who is not as before. Errors: what is wrong with the message.
  result<std::optional<membership::sync_message>> receive(membership::sync_session& session,
                                                          const membership::sync_message& what,
                                                          time_point now,
                                                          std::vector<membership::member>& changed);

  const membership::view_digest& sums() const override { return sums_; }
  std::size_t size() const override { return members_.size(); }
  std::optional<membership::sync_digest> find(node_id who) const override;
  void each(const std::function<void(const membership::sync_digest&)>& visit) const override;
  std::optional<membership::claim> tombstone_of(node_id) const override { return std::nullopt; }
  membership::update fact_of(node_id who, with_document wanted) const override;

 private:
  bool take(const membership::update& fact, time_point now);
  bool stand(membership::member& known, membership::state next, node_id accuser, time_point now);

  std::size_t members_max_;
  std::map<node_id, membership::member> members_;
  std::set<node_id> suspects_;  // of this session
  std::map<node_id, time_point> lives_until_;
  membership::view_digest sums_;
  bool made_ = false;
};

}  // namespace troupe::membership
