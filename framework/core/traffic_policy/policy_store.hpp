// The policy store: one node's copy of the traffic policies that operators have applied, with the recent
// history of each.
//
// The store is a state-based CRDT. Revisions have a total order, and merging is the union, cut to the newest
// `max_policy_history` revisions of the first `max_policy_services` services by name. Stores that have merged
// the same revisions are therefore equal, in whatever order the revisions arrived. The newest revision of a
// service is its current policy. A revision that loses a conflict stays in the history.
//
// Membership replicates the revisions, and sends the current ones to clients. The store does not parse their
// texts. It is not thread-safe.
//
// Source: Shapiro et al., "Conflict-free replicated data types" (SSS 2011).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>

#include "membership/swim/replicated_value.hpp"

namespace troupe {

/// One version of one service's traffic policy. Revisions are ordered by `wall_micros`, and then by
/// the XXH3-64 hash of `signed_bytes_of`. `version` only detects concurrent changes, so it cannot block any.
struct policy_revision {
  std::string service;
  std::uint64_t version = 0;
  std::uint64_t wall_micros = 0;  // when it was applied, since the Unix epoch
  std::string author;
  std::string text;         // empty if the service has no policy
  std::string signature{};  // see `security::sign`; may be empty
  friend bool operator==(const policy_revision&, const policy_revision&) = default;
};

/// Stands for the author where the settings of a policy file are reported as a revision.
inline constexpr const char* policy_file_author = "(file)";

/// The limits of a store, which bound its memory to 320 MiB.
inline constexpr std::size_t max_policy_services = 1024;
inline constexpr std::size_t max_policy_history = 10;
inline constexpr std::size_t max_policy_text_bytes = 16 << 10;
inline constexpr std::size_t max_policy_author_bytes = 512;
inline constexpr std::size_t max_policy_signature_bytes = 12 << 10;

/// Returns `invalid_argument` if the service name is invalid or a member exceeds its limit.
result<void> validate(const policy_revision& revision);

/// Returns "troupe.policy" and all members but the signature, each as "LENGTH:TEXT". Numbers are decimal.
std::string signed_bytes_of(const policy_revision& revision);
/// Returns the entry that membership replicates: the signed bytes, and then the signature in the same form.
std::string encode_revision(const policy_revision& revision);
/// Returns `invalid_argument` if `entry` is malformed, or if `validate` rejects it.
result<policy_revision> decode_revision(std::string_view entry);

/// Returns, for each revision of a `policy_store::history`, whether it has lost a conflict. It has if a
/// later revision was not based on it, and so has no higher version.
std::vector<bool> find_lost_revisions(const std::vector<policy_revision>& history);
/// Returns the newest revision of `history` that is below `version` and has not lost a conflict. An empty one
/// precedes version 1. Returns nullopt without a match, or if it may have been dropped from the history.
std::optional<policy_revision> revision_before(const std::vector<policy_revision>& history,
                                               std::uint64_t version);

class policy_store final : public membership::replicated_value {
 public:
  /// Decides whether a revision has the authority that the cluster requires.
  std::function<result<void>(const policy_revision&)> check_origin = [](const auto&) {
    return result<void>();
  };
  /// Called once for each entry that `merge` ignores because it is malformed or fails `check_origin`.
  std::function<void(const error&)> on_rejected = [](const auto&) {};
  std::function<void()> on_changed = [] {};

  std::uint64_t digest() const override { return digest_; }
  /// The newest revision of a service comes first, so that a peer never applies an older one in between.
  std::vector<entry> entries() const override;
  void merge(const std::vector<std::string>& received) override;
  std::uint64_t last_change() const override { return last_change_; }
  std::vector<entry> changes_after(std::uint64_t change) const override;
  void replace(const std::vector<std::string>& received) override;

  /// Adds the revisions that an operator has applied, either all of them or none. Errors:
  /// - aborted if a version is not one more than the service's current version, which is 0 for a new service.
  ///   A signed revision only needs a higher version than the current one, if that is signed;
  /// - invalid_argument if a revision is invalid, or a service is listed twice;
  /// - resource_exhausted if the store would exceed `max_policy_services`;
  /// - failed_precondition if a signed revision is not later than the current one. Others are made later;
  /// - those of `check_origin`.
  result<void> add(std::vector<policy_revision> revisions);

  /// Returns the newest revision of each service.
  std::vector<policy_revision> current() const;
  /// Returns the revisions of `service`, newest first.
  std::vector<policy_revision> history(std::string_view service) const;

  /// Returns all revisions, with a checksum.
  std::string serialize() const;
  /// Replaces the store with a result of `serialize`, or returns false if that is damaged. If the current
  /// revision of a service no longer passes `check_origin`, it stays in effect, but is not replicated.
  [[nodiscard]] bool restore(std::string_view serialized);
  /// Makes `merge` check entries again that it has rejected.
  void forget_rejections() { rejected_.clear(); }
  /// Returns true if the current revision of `service` is such a one.
  bool is_untrusted(std::string_view service) const { return untrusted_.contains(service); }

 private:
  struct stored_revision : entry {
    std::uint64_t wall_micros = 0;
  };

  void merge_entries(const std::vector<std::string>& received);
  /// Calls `check_origin` only if the revision would change the store.
  result<void> insert(const policy_revision& revision);

  std::map<std::string, std::vector<stored_revision>, std::less<>>
      services_;  // newest first, and never empty
  std::map<std::string, policy_revision, std::less<>> untrusted_;
  std::set<std::uint64_t> rejected_;  // hashes of entries, which a peer sends again in every sync
  std::uint64_t digest_ = 0;
  std::uint64_t last_change_ = 0;
};

}  // namespace troupe
