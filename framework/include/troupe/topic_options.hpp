// Options for `host_topics`. See topic.hpp and framework/docs/guides/topics.md.
#pragma once

#include <cstdint>

#include <troupe/time.hpp>

namespace troupe {

/// The retention limits of each topic, which drops its oldest messages as `log_retention` describes. Higher
/// limits use more space in the store, but do not make publishing slower. Use the same options on all nodes.
struct topic_options {
  /// The limit on the number of messages; at least 1.
  std::uint64_t max_messages = 100'000;
  /// The limit on the total size of the stored messages, each of which has about 70 bytes plus its text
  /// and data; at least 1. The text and data of one message may exceed neither this limit nor 8 MiB.
  std::uint64_t max_bytes = 64 << 20;
  /// A message is dropped at this age, or up to an eighth later. At least 1 s.
  duration max_age = 1h;
  /// A topic is deleted if nothing is published for this long. Its subscribers then get OUT_OF_RANGE. At
  /// least 1 h and at least `max_age`, and at most 10 years.
  duration idle_expiry = 7 * 24h;
};

}  // namespace troupe
