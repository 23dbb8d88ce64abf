#include "virtual_actors/topic_log.hpp"

#include <algorithm>
#include <string>

#include "virtual_actors/call_log.hpp"

namespace troupe::topic_log {

namespace {

constexpr std::uint64_t micros_per_second = 1'000'000;
/// Separates empty cursors, which count seconds, from positions, which start at a count of microseconds.
constexpr std::uint64_t min_position = std::uint64_t{1} << 36;

std::size_t payload_bytes(const auto& message) { return message.getText().size() + message.getData().size(); }

/// Copies the newest messages of `log` that fit into the limits, followed by `added` empty ones that will
/// hold `added_bytes`.
void copy_retained(reader log, builder next, std::uint32_t added, std::size_t added_bytes, std::uint64_t now,
                   const topic_options& options) {
  const auto messages = log.getMessages();
  auto bytes = added_bytes;
  for (const auto message : messages) bytes += payload_bytes(message);
  std::uint32_t first = 0;
  for (; first < messages.size(); bytes -= payload_bytes(messages[first++])) {
    const bool is_expired = messages[first].getPublishedMicros() + to_micros(options.max_age) <= now;
    if (!is_expired && bytes <= options.max_bytes && messages.size() - first + added <= options.max_messages)
      break;
  }
  if (first > 0) next.setDroppedPosition(messages[first - 1].getPosition());
  auto retained = next.initMessages(messages.size() - first + added);
  for (auto i = first; i < messages.size(); ++i) retained.setWithCaveats(i - first, messages[i]);
}

/// Returns the index of the first message after `cursor`, or the number of messages. Uses binary search.
unsigned first_index_after(reader log, std::uint64_t cursor) {
  const auto messages = log.getMessages();
  unsigned first = 0;
  for (auto end = messages.size(); first < end;)
    if (const auto middle = first + (end - first) / 2; messages[middle].getPosition() <= cursor)
      first = middle + 1;
    else
      end = middle;
  return first;
}

error out_of_range_error(const std::string& cause) {
  return {code::out_of_range, cause +
                                  "; subscribe again without a position, and reload any state that you "
                                  "derive from the messages"};
}

}  // namespace

result<void> validate(const topic_options& options) {
  const auto invalid = [](const std::string& rule, const std::string& value) {
    return error{code::invalid_argument, "topic_options::" + rule + ", but is " + value};
  };
  if (options.max_messages < 1 || options.max_messages > 100'000)
    return invalid("max_messages must be from 1 to 100000", std::to_string(options.max_messages));
  if (options.max_bytes < 1 || options.max_bytes > 8u << 20)
    return invalid("max_bytes must be from 1 to 8388608", std::to_string(options.max_bytes));
  if (options.max_age < 1s) return invalid("max_age must be at least 1s", format_duration(options.max_age));
  if (options.idle_expiry < 1h || options.idle_expiry < options.max_age || options.idle_expiry > 3653 * 24h)
    return invalid("idle_expiry must be from 1h to 10 years, and at least max_age",
                   format_duration(options.idle_expiry));
  return {};
}

result<void> append(reader log, builder next, topics::Topic::PublishParams::Reader message, std::uint64_t now,
                    const topic_options& options) {
  const auto bytes = payload_bytes(message);
  if (bytes > options.max_bytes)
    return error{code::invalid_argument, "the message has " + std::to_string(bytes) +
                                             " bytes, but the limit is " + std::to_string(options.max_bytes) +
                                             " (topic_options::max_bytes)"};
  const bool exists = log.getLastPosition() != 0;
  next.setCreatedMicros(exists ? log.getCreatedMicros() : now);
  next.setDroppedPosition(exists ? log.getDroppedPosition() : now);
  next.setLastPosition(std::max(log.getLastPosition(), now) + 1);
  copy_retained(log, next, 1, bytes, now, options);
  auto added = next.getMessages()[next.getMessages().size() - 1];
  added.setPosition(next.getLastPosition());
  added.setPublishedMicros(now);
  if (message.hasText()) added.setText(message.getText());
  if (message.hasData()) added.setData(message.getData());
  return {};
}

void drop_expired(reader log, builder next, std::uint64_t now, const topic_options& options) {
  next.setCreatedMicros(log.getCreatedMicros());
  next.setDroppedPosition(log.getDroppedPosition());
  next.setLastPosition(log.getLastPosition());
  copy_retained(log, next, 0, 0, now, options);
}

std::uint64_t start_cursor(reader log, bool from_oldest, std::uint64_t now) {
  if (log.getLastPosition() == 0) return now / micros_per_second;
  return from_oldest ? log.getDroppedPosition() : log.getLastPosition();
}

result<std::optional<topics::Message::Reader>> next_message(reader log, std::uint64_t cursor,
                                                            std::uint64_t now, const topic_options& options) {
  using next = std::optional<topics::Message::Reader>;
  const bool exists = log.getLastPosition() != 0;
  if (cursor < min_position) {
    // A topic lives for at least `idle_expiry`, so within that time it cannot have been created and deleted.
    const auto empty_until = exists ? log.getCreatedMicros() : now;
    if (empty_until >
        cursor * micros_per_second + to_micros(options.idle_expiry - virtual_actors::max_clock_skew))
      return out_of_range_error("position " + std::to_string(cursor) + " has expired");
    if (!exists) return next();
    cursor = log.getCreatedMicros();
  }
  if (cursor >= log.getCreatedMicros() && cursor < log.getDroppedPosition())
    return out_of_range_error("the subscriber has missed messages that are no longer retained");
  const auto messages = log.getMessages();
  const auto following = first_index_after(log, cursor);
  if (cursor != (following > 0 ? messages[following - 1].getPosition() : log.getDroppedPosition()))
    return out_of_range_error("the topic has no position " + std::to_string(cursor) +
                              "; it may have been deleted, or its store may have lost data");
  return following < messages.size() ? next(messages[following]) : next();
}

subscriber_lag lag_of(reader log, std::uint64_t cursor, std::uint64_t now) {
  const auto messages = log.getMessages();
  const auto following = first_index_after(log, cursor);
  if (following == messages.size()) return {};
  return {messages.size() - following, now - std::min(messages[following].getPublishedMicros(), now)};
}

}  // namespace troupe::topic_log
