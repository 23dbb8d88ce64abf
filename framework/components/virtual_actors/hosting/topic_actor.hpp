// The built-in virtual actor behind `host_topics`. See framework/docs/guides/topics.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <troupe/interface.hpp>
#include <troupe/topic_options.hpp>
#include <troupe/virtual_actor.hpp>

namespace troupe::virtual_actors {

class activation;

const interface_descriptor& topic_interface();
/// Fails with `invalid_argument` if an option is out of range.
result<actor_class> make_topic_class(const topic_options& options,
                                     std::vector<capnp::StructSchema> message_types);

/// The state of an active topic, as in `TopicInfo` in actor_admin.capnp.
struct topic_report {
  static constexpr std::size_t max_subscribers = 20;
  struct subscriber {
    std::string name;
    std::uint32_t lag_messages = 0;
    std::uint64_t lag_micros = 0;
  };

  auto rank() const {
    return std::pair(subscribers.empty() ? 0 : subscribers.front().lag_messages, subscriber_count);
  }

  std::string name;
  std::uint32_t messages = 0;  // retained messages
  std::size_t subscriber_count = 0;
  std::vector<subscriber> subscribers;  // up to `max_subscribers`, those with the largest lag first
};

/// Returns nothing unless `actor` is an active topic.
std::optional<topic_report> report_topic(const activation& actor);

}  // namespace troupe::virtual_actors
