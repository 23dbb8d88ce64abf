// A node's role in the cluster, and how often it looks for members.
#pragma once

#include <cstdint>

#include <troupe/base/option_list.hpp>
#include <troupe/base/time.hpp>

namespace troupe::membership {

/// A `member` takes part: it is probed, and others learn of it. An `observer` only asks a member for what it
/// knows, now and then: for tools that come and go.
enum class role : std::uint8_t { member, observer };

/// What each option is, and its bounds, stands in `list`.
struct discovery_options {
  /// While nobody is found by the names, it is every membership::options::join_retry_interval.
  duration resolve_interval = std::chrono::seconds(30);

  static option_list<discovery_options> list();
};

}  // namespace troupe::membership
