// Checks, before a node joins a cluster, that no running member already uses the node's name.
//
// The node first subscribes to a member list without announcing itself. If a live member at another address
// has the same name, the node pings that member, and does not join if the member responds. Without this
// check, two processes with the same name would repeatedly displace each other.
#pragma once

#include <cstdint>
#include <optional>

#include <troupe/result.hpp>

#include "actors/node_context.hpp"
#include "membership/swim/observer_view.hpp"

namespace troupe::membership {

class join_handshake {
 public:
  explicit join_handshake(const runtime::node_context& shared) : shared_(shared) {}

  bool is_fetching() const { return phase_ == phase::fetching; }
  bool is_pinging() const { return phase_ == phase::pinging; }
  bool is_complete() const { return phase_ == phase::complete; }
  void complete() { phase_ = phase::complete; }

  /// Returns the live member that has this node's name at another address, if there is one. The caller must
  /// then ping that member to find out whether it is still running.
  std::optional<membership::member> find_duplicate(const observer_view& view);
  /// Returns the error to report if another member with this node's name responds to a ping, and so is still
  /// running. REQUIRES: `find_duplicate` found such a member.
  error name_taken_error() const;

  /// Records that this node can never join. Returns false if a failure was already recorded.
  bool fail(error reason);
  const std::optional<error>& failure() const { return failure_; }

 private:
  enum class phase : std::uint8_t { fetching, pinging, complete };

  const runtime::node_context& shared_;
  phase phase_ = phase::fetching;
  endpoint duplicate_address_;
  std::optional<error> failure_;
};

}  // namespace troupe::membership
