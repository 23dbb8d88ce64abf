// Cluster bootstrap and partition healing. A node joins by exchanging member lists with its seed nodes.
// Afterwards it periodically contacts dead members and seed nodes, so that a partitioned cluster merges
// again.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "base/deadline_set.hpp"

namespace troupe::membership {

struct swim_context;

class seeds {
 public:
  /// The maximum number of seed node addresses. If there are more, `join` warns and picks at random.
  static constexpr std::size_t max_seeds = 64;

  /// `first_heal` is the time of the first attempt to recover from a possible network partition, which `heal`
  /// makes by contacting a dead member or a seed node.
  explicit seeds(time_point first_heal) { alarms_.set(alarm::heal, first_heal); }

  /// Replaces the list of seed nodes and, if this node has no live peers, exchanges member lists with each of
  /// them. A node that is itself a seed node counts as joined immediately, but still contacts the others.
  void join(std::vector<endpoint> addresses, const swim_context& context);
  /// Marks this node as joined. Call it when a seed node responds. Also call it when a busy seed node has
  /// referred this node to another member and that member responds.
  void on_response();
  /// Tries to join through one of `alternatives`, the members that a busy member suggested in its place. Does
  /// nothing if this node has already joined. Only a few such referrals are followed per join attempt.
  void follow_referral(const std::vector<endpoint>& alternatives, const swim_context& context);
  /// Returns true if a seed node has responded or none is configured, unless there is an `address_error`.
  bool has_joined() const { return joined_ && !address_error_; }

  /// Records that the member at `reporter` cannot connect to this node. Ignored if this node has live peers.
  void on_unreachable(const endpoint& reporter, const swim_context& context);
  /// Records that a peer has reached this node at its advertised address.
  void on_reached() { address_error_.reset(); }
  /// Returns the error if a member could not connect to this node, and no peer has reached it since.
  const std::optional<error>& address_error() const { return address_error_; }

  /// Tries again to join the cluster through the seed nodes, if a retry is due.
  void tick(const swim_context& context);
  /// Occasionally contacts a dead member or a seed node, in case a partition has ended. A node that has no
  /// live peers or is `isolated` does so in every probe interval.
  void heal(bool isolated, const swim_context& context);
  time_point next_deadline() const { return alarms_.next(); }

 private:
  enum class alarm : std::uint8_t { retry_join, heal, count };

  void sync_with_seeds(const swim_context& context);
  void ping_dead_member(const swim_context& context) const;
  void sync_with_random_seed(bool is_cut_off, const swim_context& context) const;

  std::vector<endpoint> addresses_;
  bool joined_ = true;
  std::optional<error> address_error_;
  /// How many more times this join attempt may try another member that a busy member suggests.
  int referrals_left_ = 0;
  deadline_set<alarm> alarms_;
};

}  // namespace troupe::membership
