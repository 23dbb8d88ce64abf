// The policy store: one node's copy of the cluster's traffic policies, with the recent history of each.
//
// The store is a state-based CRDT. Revisions have a total order, and merging is the union, cut to the newest
// `max_policy_history` revisions of the first `max_policy_services` services by name. Stores that have merged
// the same revisions are therefore equal, in whatever order the revisions arrived. The newest revision of a
// service is its current policy. A revision that loses a conflict stays in the history.
//
// policy_exchange.hpp replicates the store between members, and member_feed.hpp sends the current revisions
// to clients. Neither parses the text of a policy. This class is not thread-safe.
//
// Source: Shapiro et al., "Conflict-free replicated data types" (SSS 2011).
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

namespace troupe::membership {

/// One version of one service's traffic policy. Revisions are ordered by `version`, then by `wall_micros`,
/// and then by a hash of all members.
struct policy_revision {
  std::string service;
  std::uint64_t version = 0;
  std::uint64_t wall_micros = 0;  // when it was applied, since the Unix epoch; 0 if it was given at start
  std::string author;
  std::string text;  // empty if the service has no policy
  friend bool operator==(const policy_revision&, const policy_revision&) = default;
};

/// The limits of a store, which bound its memory to about 170 MiB.
inline constexpr std::size_t max_policy_services = 1024;
inline constexpr std::size_t max_policy_history = 10;
inline constexpr std::size_t max_policy_text_bytes = 16 << 10;
inline constexpr std::size_t max_policy_author_bytes = 512;
/// The largest integer that a TOML file can hold.
inline constexpr std::uint64_t max_policy_version = std::numeric_limits<std::int64_t>::max();

/// Returns `invalid_argument` if the service name is invalid or a member exceeds its limit.
result<void> validate(const policy_revision& revision);

/// Returns, for each revision of a `policy_store::history`, whether it has lost a conflict. It has if a
/// revision that outranks it was applied earlier, or has the same version and has not lost itself.
std::vector<bool> find_lost_revisions(const std::vector<policy_revision>& history);
/// Returns the newest revision of `history` that is below `version` and has not lost a conflict. An empty one
/// precedes version 1. Returns nullopt if there is none, or if it may have been dropped from the history.
std::optional<policy_revision> revision_before(const std::vector<policy_revision>& history,
                                               std::uint64_t version);

class policy_store {
 public:
  struct entry {
    std::shared_ptr<const policy_revision> revision;
    std::uint64_t hash = 0;
    std::uint64_t change = 0;  // the value of `last_change` after the revision arrived
  };

  /// Merges `revisions` into the store, except for those that `validate` rejects. Returns true if the store
  /// has changed.
  bool merge(const std::vector<policy_revision>& revisions);
  /// Adds the revisions that an operator has applied, either all of them or none. Errors:
  /// - aborted if a version is not one more than the service's current version, which is 0 for a new service;
  /// - invalid_argument if a revision is invalid, or a service is listed twice;
  /// - resource_exhausted if the store would exceed `max_policy_services`.
  result<void> add(const std::vector<policy_revision>& revisions);

  /// Returns those of `revisions` for whose service the store has only lower versions, or none.
  std::vector<policy_revision> select_higher_versions(std::vector<policy_revision> revisions) const;
  /// Returns the newest revision of each service, sorted by service name.
  std::vector<policy_revision> current() const;
  /// Returns the revisions of `service`, newest first.
  std::vector<policy_revision> history(std::string_view service) const;
  /// Calls `visit(entry)` for all revisions. The revisions of a service are visited newest first.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const auto& [service, entries] : services_)
      for (const auto& stored : entries) visit(stored);
  }

  /// Returns the sum of the hashes of all revisions, modulo 2^64. It is 0 for an empty store.
  std::uint64_t digest() const { return digest_; }
  /// Like `digest`, but covers only the `current` revisions.
  std::uint64_t current_digest() const { return current_digest_; }
  /// Returns how often a revision has become current in this store.
  std::uint64_t last_change() const { return last_change_; }
  /// Returns the current revisions that arrived after `last_change` returned `change`, in order of arrival.
  std::vector<entry> changes_after(std::uint64_t change) const;

 private:
  void insert(const policy_revision& revision);

  std::map<std::string, std::vector<entry>, std::less<>> services_;  // newest first, and never empty
  std::uint64_t digest_ = 0;
  std::uint64_t current_digest_ = 0;
  std::uint64_t last_change_ = 0;
};

}  // namespace troupe::membership
