// The seed nodes: the addresses that a node contacts to join its cluster, and their DNS resolution.
//
// DNS lookups can block indefinitely, so each name is looked up on a detached thread of its own, and delays
// no other seed. That thread does not access the list; it only sends its result to the owning actor. The
// class is otherwise not thread-safe.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/endpoint.hpp>
#include <troupe/result.hpp>

#include "membership/swim/seeds.hpp"

namespace troupe::membership {

/// Schedules the DNS lookups of seed nodes. Does no I/O and is not thread-safe.
///
/// The interval depends on the node's situation (`period` and `retry` are the arguments of `next`):
/// - In contact with its cluster: `period`.
/// - Not joined yet: `retry`.
/// - Contact with all members lost: a quarter of the time since the loss, clamped to between `retry` and
///   `period`. The first lookups come quickly, because the members may have been replaced at new addresses.
class resolve_schedule {
 public:
  /// Records that a DNS lookup has started. No further lookup is due until `lookup_finished` is called.
  void lookup_started() { resolved_at_ = never; }
  void lookup_finished(bool has_joined, time_point now) {
    resolved_at_ = now;
    has_joined_ = has_joined;
  }
  /// Records whether the node can reach any other member. A node that never had contact does not count as
  /// having lost it.
  void set_contact(bool has_contact, time_point now) {
    if (has_contact)
      lost_at_ = never;
    else if (had_contact_)
      lost_at_ = now;
    had_contact_ = has_contact;
  }

  /// Returns the time of the next lookup, or `never` if none is scheduled.
  time_point next(duration retry, duration period) const {
    if (resolved_at_ == never) return never;
    if (!has_joined_) return resolved_at_ + retry;
    if (lost_at_ == never) return resolved_at_ + period;
    return resolved_at_ + std::min(std::max((resolved_at_ - lost_at_) / 4, retry), period);
  }

 private:
  time_point resolved_at_ = never;
  time_point lost_at_ = never;
  bool has_joined_ = false;
  bool had_contact_ = false;
};

class seed_list {
 public:
  static constexpr std::size_t max_seeds = seeds::max_seeds;

  struct resolution {
    std::vector<endpoint> added;  // The first addresses of the seeds that were passed to `add`.
    std::string error;            // Why the lookup failed. Empty if it succeeded.
    bool changed = false;         // True if the lookup changed `addresses()`.
  };
  /// Resolves "host:port" to addresses. It may block, and must be thread-safe.
  using resolver = std::function<result<std::vector<endpoint>>(const std::string& name)>;
  /// The outcome of one call of the resolver.
  struct lookup {
    std::string name;
    result<std::vector<endpoint>> addresses = std::vector<endpoint>();
  };
  /// Runs on another thread, possibly after the list has been destroyed.
  using lookup_listener = std::function<void(lookup)>;

  /// Each entry of `seeds` is the "host:port" of a seed node. `on_resolved` receives the results of `resolve`
  /// and `finish_lookup`.
  seed_list(std::vector<std::string> seeds, resolver resolve_name,
            std::function<void(resolution)> on_resolved);

  /// Determines when the next call of `resolve` is due. The gossip actor updates it as lookups finish and as
  /// contact with the cluster is gained or lost.
  resolve_schedule schedule;

  bool empty() const { return seeds_.empty(); }
  /// Returns true if any seed node is given by DNS name, so that its addresses may change.
  bool has_names() const;
  /// Returns true until the first lookup of every name has finished.
  bool is_incomplete() const;
  /// Returns the addresses of all seeds. A name keeps its previous addresses if its lookup fails.
  const std::vector<endpoint>& addresses() const { return addresses_; }

  /// Records a failed attempt to contact the seed node at `address`. Does nothing if `address` is not in
  /// `addresses()`.
  void record_failure(const endpoint& address, const error& reason);
  /// Returns why this node cannot join, if all seed nodes have failed or none could be resolved. Returns
  /// nullopt while one may still respond. If some rejected this node and others timed out, the message
  /// describes a rejection. The code is `unavailable` unless all of them rejected this node.
  std::optional<error> join_error() const;

  /// Returns the latest error for each seed address that has failed.
  const std::map<endpoint, error>& failures() const { return failures_; }

  /// Adds seed nodes and clears all recorded failures. Duplicates are removed, and the oldest entries are
  /// dropped if there are more than `max_seeds`.
  void add(const std::vector<std::string>& seeds);
  /// Resolves the seed nodes' addresses. Calls `on_resolved` at once if there are new IP addresses. Looks up
  /// each DNS name in the background, unless its lookup is still in flight, and passes the outcome to
  /// `on_lookup`.
  void resolve(const lookup_listener& on_lookup);
  /// The owner calls this for each outcome that `on_lookup` has received.
  void finish_lookup(const lookup& finished);

 private:
  struct seed {
    std::string name;
    std::vector<endpoint> addresses;
    std::string dns_error;
    bool is_added = false;  // The seed came from `add`, and has had no address since.
    bool is_resolving = false;
    bool was_resolved = false;
  };

  void start_lookup(const std::string& name, const lookup_listener& on_lookup);
  static void record_lookup(seed& entry, const result<std::vector<endpoint>>& found, resolution& outcome);
  void report(resolution outcome);

  std::vector<seed> seeds_;
  resolver resolve_name_;
  std::function<void(resolution)> on_resolved_;
  std::vector<endpoint> addresses_;
  std::map<endpoint, error> failures_;  // Why joining through an address in `addresses_` last failed.
};

}  // namespace troupe::membership
