#include "membership/swim/member_feed.hpp"

#include <algorithm>

#include "membership/swim/swim.hpp"

namespace troupe::membership {

member_feed::member_feed(const swim& source) : source_(source) {
  for (const auto& listed : source.members()) record(event_kind::joined, listed.id.node);
}

void member_feed::record(event_kind kind, node_id node) {
  auto& number = change_of_member_[node];
  changes_.erase(number);
  // Events are batched, so a member can be back in the list when its removal is reported.
  const bool is_listed = source_.members().contains(node);
  if (is_listed || kind != event_kind::forgotten) number = ++last_change_;
  if (is_listed) return void(changes_.emplace(number, node));
  last_removed_ = std::max(last_removed_, number);
  change_of_member_.erase(node);
}

void member_feed::request(subscriber_id id, time_point now) {
  const auto& reader = positions_[id];
  schedule(id, reader.needs_list || is_behind(reader) ? now : now + heartbeat_interval);
}

void member_feed::remove(subscriber_id id) {
  if (const auto removed = positions_.extract(id)) waiting_.erase({removed.mapped().due, id});
}

void member_feed::schedule(subscriber_id id, time_point due) {
  waiting_.erase({std::exchange(positions_.at(id).due, due), id});
  if (due != never) waiting_.emplace(due, id);
}

bool member_feed::is_behind(const position& reader) const {
  return reader.sent < last_change_ || reader.sent_value < source_.value().last_change();
}

std::optional<member_feed::response> member_feed::take_due(bool has_joined, time_point now) {
  const std::pair latest{last_change_, source_.value().last_change()};
  if (std::exchange(last_announced_, latest) != latest)
    for (const auto& [id, reader] : positions_)
      if (reader.due != never && is_behind(reader)) schedule(id, now);
  if (next_deadline() > now) return std::nullopt;
  const auto id = waiting_.begin()->second;
  schedule(id, never);
  auto message = compose(positions_.at(id));
  if (has_joined && is_live(source_.self().state) && !source_.is_isolated())
    message.member_count = static_cast<std::uint32_t>(source_.members().live_count());
  return response{id, std::move(message)};
}

/// Builds a message from as many unsent changes as fit. A subscriber that has missed the last change of a
/// removed member gets the full list again, which shows that the member is gone.
sync_message member_feed::compose(position& reader) const {
  sync_message message{.kind = sync_kind::changes};
  if (reader.needs_list || last_removed_ > std::max(reader.sent, reader.listed_at)) {
    message.kind = sync_kind::list;
    reader = {.needs_list = false, .listed_at = last_change_};
  }
  append_value(message, reader);
  if (message.more) return message;
  auto available_bytes = max_sync_message_bytes - size_bound(message);
  for (auto next = changes_.upper_bound(reader.sent); next != changes_.end(); ++next) {
    const auto& [number, node] = *next;
    if (auto member_update = source_.update_of(node)) {
      const auto bytes = size_bound(*member_update);
      message.more = bytes > available_bytes;
      if (message.more) return message;
      available_bytes -= bytes;
      message.updates.push_back(std::move(*member_update));
    } else if (number > reader.listed_at) {
      reader.needs_list = true;  // The member has been removed, and `record` has not been called yet.
    }
    reader.sent = number;
  }
  reader.sent = last_change_;
  return message;
}

/// Appends the unsent entries that fit, and sets `message.more` if others remain.
void member_feed::append_value(sync_message& message, position& reader) const {
  std::size_t bytes = 0;
  for (const auto& unsent : source_.value().changes_after(reader.sent_value)) {
    bytes += sync_entry_bytes + unsent.bytes->size();
    message.more = bytes > max_value_page_bytes;
    if (message.more) return;
    message.value.entries.push_back(*unsent.bytes);
    reader.sent_value = unsent.change;
  }
  reader.sent_value = source_.value().last_change();
}

}  // namespace troupe::membership
