// The rules of a topic's positions, which decide where a subscriber continues. These functions do no I/O and
// read no clock. Times are in microseconds since the Unix epoch.
//
// A subscriber's cursor is the position after which it reads. A topic that does not exist has no positions
// yet, so its subscribers get an "empty cursor" instead: the time, in seconds, at which the topic did not
// exist. Empty cursors are far smaller than any position.
#pragma once

#include <cstdint>

#include <troupe/result.hpp>
#include <troupe/topic_options.hpp>
#include <troupe/topics.troupe.hpp>

namespace troupe::topic_log {

/// Returns `invalid_argument` if an option is out of range.
result<void> validate(const topic_options& options);
/// Returns `invalid_argument` if the message is too large, and `failed_precondition` if it has the wrong
/// type.
result<void> check_message(const topics::Topic::State& topic, const topics::Message& message,
                           const topic_options& options);

/// Gives `message` the next position of `topic`, and returns the item for the log.
topics::RetainedMessage append(topics::Topic::State& topic, topics::Message message, std::uint64_t now);

/// Returns the cursor of a subscriber that skips the retained messages.
std::uint64_t newest_cursor(const topics::Topic::State& topic, std::uint64_t now);
/// Returns the position that `cursor` stands for, or 0 if it is an empty cursor and the topic still does not
/// exist. Fails with `out_of_range` if the topic may have been created and deleted since.
result<std::uint64_t> position_of(const topics::Topic::State& topic, std::uint64_t cursor, std::uint64_t now,
                                  const topic_options& options);
/// Returns the `out_of_range` error for a subscriber at `position`, whose next message does not exist.
/// `is_dropped` says that no older message is retained either.
error gap_error(const topics::Topic::State& topic, std::uint64_t position, bool is_dropped);

/// How far a subscriber is behind the newest message.
struct subscriber_lag {
  std::uint32_t messages = 0;  // the retained messages after the subscriber's cursor
  std::uint64_t micros = 0;    // the age of the oldest of them, or 0 if there are no such messages
};

}  // namespace troupe::topic_log
