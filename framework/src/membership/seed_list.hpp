// The seed nodes: the addresses that a node contacts to join its cluster, and their DNS resolution.
//
// DNS lookups can block indefinitely, so they run on a detached thread, one batch at a time. That thread does
// not access the list; it only posts its result to the owning actor. The class is otherwise not thread-safe.
#pragma once

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/base/endpoint.hpp>
#include <troupe/base/result.hpp>

#include "membership/resolve_schedule.hpp"
#include "runtime/pinned_actor.hpp"

namespace troupe::membership {

class seed_list {
 public:
  static constexpr std::size_t max_seeds = 64;  // Matches the SWIM state machine's limit on seed nodes.

  struct resolution {
    std::vector<endpoint> addresses;
    std::vector<std::string> errors;  // One message for each name that failed to resolve.
    bool changed = false;             // True if the lookup changed `addresses()`.
  };
  /// Resolves "host:port" to addresses. It may block, and must be thread-safe.
  using resolver = std::function<result<std::vector<endpoint>>(const std::string& name)>;
  /// Each entry of `seeds` is the "host:port" of a seed node. `post` queues a function to run later on the
  /// actor that owns this list. `on_resolved` receives the result of `resolve`, and always runs on that
  /// actor.
  seed_list(std::vector<std::string> seeds, resolver lookup, runtime::poster post,
            std::function<void(resolution)> on_resolved);

  /// Determines when the next call of `resolve` is due. The gossip actor updates it as lookups finish and as
  /// contact with the cluster is gained or lost.
  resolve_schedule schedule;

  bool empty() const { return seeds_.empty(); }
  /// Returns true if any seed node is given by DNS name, so that its addresses may change.
  bool has_names() const;
  /// Returns the addresses from the most recent lookup that found any.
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
  /// Resolves the seed nodes' addresses and passes them to `on_resolved`. Completes synchronously if all
  /// entries are IP addresses. Does not start a DNS lookup if one is already in flight.
  void resolve();

 private:
  void apply_resolution(resolution outcome);

  std::vector<std::string> seeds_;
  resolver lookup_;
  runtime::poster post_;
  std::function<void(resolution)> on_resolved_;
  std::vector<endpoint> addresses_;
  std::map<endpoint, error> failures_;  // Why joining through an address in `addresses_` last failed.
  std::string dns_error_;               // The latest DNS error, if `addresses_` is empty.
  bool is_resolving_ = false;
};

}  // namespace troupe::membership
