// The member's side of a subscription to the member list: it sends the full list, and then each change.
// subscriber.hpp is the other side. The feed has only const access to the list, so no subscriber can change
// it.
//
// A subscriber requests each message, like a long poll. The feed responds at once if it has updates, and
// otherwise after the next change or `heartbeat_interval`. It numbers the changes and remembers only the
// latest number of each member, and a subscriber is just a position in that sequence. A subscriber that reads
// slowly therefore skips intermediate states, and one that does not read at all has no queue that could grow.
//
// The feed sends the replicated value in the same way, and always before the members.
//
// This class does no I/O and is not thread-safe.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include <troupe/time.hpp>

#include "membership/swim/member.hpp"
#include "membership/swim/sync_message.hpp"

namespace troupe::membership {

class swim;

class member_feed {
 public:
  using subscriber_id = std::uint64_t;
  /// The longest time for which a request waits. The empty response shows that this node is still running.
  static constexpr duration heartbeat_interval = std::chrono::seconds(1);

  /// `source` must outlive this object. REQUIRES: every event of `source` is passed to `record`.
  explicit member_feed(const swim& source);

  /// Records that an event of the given kind has changed the member `node`.
  void record(event_kind kind, node_id node);

  /// Records that a subscriber awaits its next message. The first request starts the subscription.
  void request(subscriber_id id, time_point now);
  void remove(subscriber_id id);
  bool contains(subscriber_id id) const { return positions_.contains(id); }

  struct response {
    subscriber_id receiver = 0;
    sync_message message;
  };
  /// Returns the next response that is due, if any. Call it until it returns nothing, after `record`,
  /// `request` or a change of the value, and at `next_deadline()`. `has_joined` is true if this node has
  /// joined its cluster.
  std::optional<response> take_due(bool has_joined, time_point now);
  time_point next_deadline() const { return waiting_.empty() ? never : waiting_.begin()->first; }

 private:
  using change_number = std::uint64_t;
  struct position {
    bool needs_list = true;
    change_number listed_at = 0;   // the latest change when the full list was started
    change_number sent = 0;        // the latest change that has been sent
    change_number sent_value = 0;  // the latest `replicated_value::last_change` that has been sent
    time_point due = never;        // when the pending request gets its response
  };

  void schedule(subscriber_id id, time_point due);
  bool is_behind(const position& reader) const;
  sync_message compose(position& reader) const;
  void append_value(sync_message& message, position& reader) const;

  const swim& source_;
  change_number last_change_ = 0;
  /// The latest changes of the members and of the value for which the waiting requests were made due.
  std::pair<change_number, change_number> last_announced_;
  change_number last_removed_ = 0;  // the latest change of a member that is no longer in the list
  std::map<node_id, change_number> change_of_member_;
  std::map<change_number, node_id> changes_;
  std::map<subscriber_id, position> positions_;
  std::set<std::pair<time_point, subscriber_id>> waiting_;
};

}  // namespace troupe::membership
