#include "virtual_actors/topic_log.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "virtual_actors/call_log.hpp"

namespace troupe::topic_log {

namespace {

constexpr std::uint64_t micros_per_second = 1'000'000;
/// Separates empty cursors, which count seconds, from positions, which start at a count of microseconds.
constexpr std::uint64_t min_position = std::uint64_t{1} << 36;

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
  if (options.max_messages < 1) return invalid("max_messages must be at least 1", "0");
  if (options.max_bytes < 1) return invalid("max_bytes must be at least 1", "0");
  if (options.max_age < 1s) return invalid("max_age must be at least 1s", format_duration(options.max_age));
  if (options.idle_expiry < 1h || options.idle_expiry < options.max_age || options.idle_expiry > 3653 * 24h)
    return invalid("idle_expiry must be from 1h to 10 years, and at least max_age",
                   format_duration(options.idle_expiry));
  return {};
}

result<void> check_message(const topics::Topic::State& topic, const topics::Message& message,
                           const topic_options& options) {
  if (topic.last_position != 0 && topic.type_id != message.type_id)
    return error{code::failed_precondition, "the topic's messages have the type id " + to_hex(topic.type_id) +
                                                ", but this one has " + to_hex(message.type_id) +
                                                "; use one topic for each type"};
  const std::uint64_t bytes = message.text.size() + message.data.size();
  const auto limit = std::min<std::uint64_t>(options.max_bytes, 8 << 20);
  if (bytes <= limit) return {};
  return error{code::invalid_argument, "the message has " + std::to_string(bytes) +
                                           " bytes, but the limit is " + std::to_string(limit) +
                                           " (topic_options::max_bytes, and at most 8 MiB)"};
}

topics::RetainedMessage append(topics::Topic::State& topic, topics::Message message, std::uint64_t now) {
  if (topic.last_position == 0) {
    topic.created_micros = topic.last_position = now;
    topic.type_id = message.type_id;
  }
  const auto previous = std::exchange(topic.last_position, std::max(topic.last_position, now) + 1);
  message.position = topic.last_position;
  message.published_micros = now;
  return {.message = std::move(message), .previous_position = previous};
}

std::uint64_t newest_cursor(const topics::Topic::State& topic, std::uint64_t now) {
  return topic.last_position != 0 ? topic.last_position : now / micros_per_second;
}

result<std::uint64_t> position_of(const topics::Topic::State& topic, std::uint64_t cursor, std::uint64_t now,
                                  const topic_options& options) {
  if (cursor >= min_position) return cursor;
  // A topic lives for at least `idle_expiry`, so within that time it cannot have been created and deleted.
  const auto empty_until = topic.last_position != 0 ? topic.created_micros : now;
  if (empty_until >
      cursor * micros_per_second + to_micros(options.idle_expiry - virtual_actors::max_lateness))
    return out_of_range_error("position " + std::to_string(cursor) + " has expired");
  return topic.created_micros;
}

error gap_error(const topics::Topic::State& topic, std::uint64_t position, bool is_dropped) {
  if (is_dropped && position >= topic.created_micros && position < topic.last_position)
    return out_of_range_error("the subscriber has missed messages that are no longer retained");
  return out_of_range_error("the topic has no position " + std::to_string(position) +
                            "; it may have been deleted, or its store may have lost data");
}

}  // namespace troupe::topic_log
