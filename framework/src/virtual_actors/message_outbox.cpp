#include "virtual_actors/message_outbox.hpp"

#include <algorithm>
#include <set>
#include <utility>

#include "wire/text.hpp"

namespace troupe::virtual_actors {

namespace {

using receiver = std::pair<std::uint64_t, std::string_view>;  // the key's hash and the service

receiver receiver_of(const durable_message& message) {
  return {message.target().getAffinity(), wire::view_of(message.target().getService())};
}

/// Returns the receivers of the messages that have had an attempt and may have another.
std::set<receiver> busy_receivers(const std::vector<durable_message>& messages) {
  std::set<receiver> busy;
  for (const auto& message : messages)
    if (message.sequence != 0 && !message.retry.is_dead) busy.insert(receiver_of(message));
  return busy;
}

/// Returns true if the error rejects the message itself, so that another attempt would fail too.
bool is_permanent(code status) {
  return status == code::invalid_argument || status == code::not_found || status == code::already_exists ||
         status == code::permission_denied || status == code::failed_precondition ||
         status == code::aborted || status == code::out_of_range;
}

}  // namespace

std::string durable_message::name() const {
  return "message " + std::to_string(id) + " to " + wire::text_of(target().getService()) + "." +
         wire::text_of(target().getMethod());
}

// The numbers follow the clock, so that they keep growing if the actor is deleted and created again.
std::uint64_t message_outbox::next_number(std::uint64_t now) {
  return last_number = std::max(last_number + 1, now);
}

result<void> message_outbox::add(flat_struct call, std::uint64_t due, std::uint64_t now) {
  if (messages.size() >= max_messages)
    return error{code::resource_exhausted,
                 "cannot send a message, because " + std::to_string(max_messages) +
                     " earlier messages are undelivered; list them with 'troupe actor pending', "
                     "and cancel the dead letters"};
  messages.push_back({next_number(now), std::move(call), due});
  return {};
}

void message_outbox::apply(const delivery_outcome& outcome, std::uint64_t now,
                           const sharding::options& options, effects& changes) {
  const auto message = std::ranges::find(messages, outcome.id, &durable_message::id);
  if (message == messages.end() || !std::exchange(message->is_in_flight, false)) return;
  if (!outcome.failure) {
    messages.erase(message);
    ++changes.delivered;
    return;
  }
  const auto reason = to_string(outcome.failure->code) + ": " + outcome.failure->message;
  if (is_permanent(outcome.failure->code))
    message->retry.give_up(reason);
  else
    message->retry.fail_attempt(reason, now, options);
  if (message->retry.is_dead) changes.dead.push_back(*message);
}

message_outbox::effects message_outbox::advance(const std::vector<delivery_outcome>& outcomes,
                                                std::uint64_t now, const sharding::options& options) {
  effects changes;
  for (const auto& outcome : outcomes) apply(outcome, now, options, changes);
  auto busy = busy_receivers(messages);
  for (auto& message : messages) {
    if (message.retry.is_dead || message.is_in_flight) continue;
    if (std::max(message.due, message.retry.not_before) > now) continue;
    if (message.sequence == 0) {
      if (!busy.insert(receiver_of(message)).second) continue;
      message.sequence = next_number(now);
      message.expires_at = now + to_micros(options.message_timeout);
    }
    if (now >= message.expires_at)
      message.retry.give_up("not delivered within hosting.actors.message_timeout; " +
                            message.retry.last_error);
    else
      message.is_in_flight = message.retry.begin_attempt(now, options);
    (message.is_in_flight ? changes.started : changes.dead).push_back(message);
    if (message.retry.is_dead) busy.erase(receiver_of(message));
  }
  return changes;
}

std::optional<std::uint64_t> message_outbox::next_due(attempts_in_flight treatment) const {
  const auto busy = busy_receivers(messages);
  std::optional<std::uint64_t> earliest;
  for (const auto& message : messages) {
    if (message.retry.is_dead || (message.is_in_flight && treatment == attempts_in_flight::ignore)) continue;
    if (message.sequence == 0 && busy.contains(receiver_of(message))) continue;
    const auto due = std::max(message.due, message.retry.not_before);
    earliest = std::min(earliest.value_or(due), due);
  }
  return earliest;
}

}  // namespace troupe::virtual_actors
