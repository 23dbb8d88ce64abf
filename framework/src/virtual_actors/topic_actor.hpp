// The built-in virtual actor behind `node::host_topics`. See framework/docs/guides/topics.md.
#pragma once

#include <troupe/interface.hpp>
#include <troupe/topic_options.hpp>
#include <troupe/virtual_actor.hpp>

namespace troupe::virtual_actors {

const interface_descriptor& topic_interface();
/// Fails with `invalid_argument` if an option is out of range.
result<actor_class> make_topic_class(const topic_options& options);

}  // namespace troupe::virtual_actors
