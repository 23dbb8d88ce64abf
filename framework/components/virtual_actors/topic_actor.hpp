// The built-in virtual actor behind `host_topics`. See framework/docs/guides/topics.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include <troupe/interface.hpp>
#include <troupe/topic_options.hpp>
#include <troupe/virtual_actor.hpp>

#include "virtual_actors/topic_log.hpp"

namespace troupe::virtual_actors {

class activation_manager;

const interface_descriptor& topic_interface();
/// Fails with `invalid_argument` if an option is out of range.
result<actor_class> make_topic_class(const topic_options& options,
                                     std::vector<capnp::StructSchema> message_types);

/// The state of an active topic, for `ActorAdmin.topics`.
struct topic_report {
  static constexpr std::size_t max_subscribers = 20;
  struct subscriber {
    std::string name;
    topic_log::subscriber_lag lag;
  };

  std::string name;
  std::uint32_t messages = 0;  // retained messages
  std::size_t subscriber_count = 0;
  std::vector<subscriber> subscribers;  // up to `max_subscribers`, those with the largest lag first
};

struct topic_ranking {
  std::vector<topic_report> topics;  // those with the largest lag first, and then by number of subscribers
  std::uint64_t total = 0;           // includes the topics that are not in `topics`

  /// Adds the topics of `other`, and keeps the first `limit`.
  void merge(topic_ranking other, std::size_t limit);
};
/// Returns the first `limit` active topics of `manager`. Yields between shards so that calls keep running.
task<topic_ranking> rank_topics(const activation_manager& manager, std::size_t limit);

}  // namespace troupe::virtual_actors
