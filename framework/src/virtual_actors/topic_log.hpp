// The rules of a topic's log: positions, retention, and where a subscriber continues. These functions do no
// I/O and read no clock. Times are in microseconds since the Unix epoch.
//
// A subscriber's cursor is the position after which it reads. A topic that does not exist has no positions
// yet, so its subscribers get an "empty cursor" instead: the time, in seconds, at which the topic did not
// exist. Empty cursors are far smaller than any position.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/base/result.hpp>
#include <troupe/topic_options.hpp>
#include <troupe/topics.capnp.h>

namespace troupe::topic_log {

using reader = topics::TopicState::Reader;
using builder = topics::TopicState::Builder;

/// Returns `invalid_argument` if an option is out of range.
result<void> validate(const topic_options& options);

/// Makes `next` a copy of `log` with one more message, and without the messages that then exceed the
/// retention. Fails with `invalid_argument` if the message is too large.
result<void> append(reader log, builder next, topics::Topic::PublishParams::Reader message, std::uint64_t now,
                    const topic_options& options);
/// Makes `next` a copy of `log` without the messages that are too old.
void drop_expired(reader log, builder next, std::uint64_t now, const topic_options& options);

/// Returns the cursor of a new subscriber, which skips the retained messages unless `from_oldest` is set.
std::uint64_t start_cursor(reader log, bool from_oldest, std::uint64_t now);
/// Returns the message that follows `cursor`, or nothing if it has not been published yet. Fails with
/// `out_of_range` unless it is certain that the subscriber has missed no message.
result<std::optional<topics::Message::Reader>> next_message(reader log, std::uint64_t cursor,
                                                            std::uint64_t now, const topic_options& options);

/// How far a subscriber is behind the newest message.
struct subscriber_lag {
  std::uint32_t messages = 0;  // the retained messages after the subscriber's cursor
  std::uint64_t micros = 0;    // the age of the oldest of them, or 0 if there are no such messages
};
subscriber_lag lag_of(reader log, std::uint64_t cursor, std::uint64_t now);

}  // namespace troupe::topic_log
