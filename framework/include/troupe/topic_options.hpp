// Options for `node::host_topics`. The service's stub is in <troupe/topics.troupe.hpp>. See
// framework/docs/guides/topics.md.
#pragma once

#include <cstdint>

#include <troupe/base/time.hpp>

namespace troupe {

/// The retention limits of each topic. A topic drops its oldest messages to stay within all of them. Each
/// publish writes all retained messages, so higher limits make publishing slower. Use the same options on all
/// nodes.
struct topic_options {
  /// The limit on the number of messages, from 1 to 100,000.
  std::uint32_t max_messages = 1000;
  /// The limit on the total size of the messages' text and data, from 1 byte to 8 MiB. It is also the size
  /// limit of one message.
  std::uint32_t max_bytes = 256 << 10;
  /// A message is dropped at this age, or up to 10% later. At least 1 s.
  duration max_age = 1h;
  /// A topic is deleted if nothing is published for this long. Its subscribers then get OUT_OF_RANGE. At
  /// least 1 h and at least `max_age`, and at most 10 years.
  duration idle_expiry = 7 * 24h;
};

}  // namespace troupe
