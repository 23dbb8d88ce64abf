// Decides whether a new replica may become ready, from comparisons of its schema with those of the serving
// versions. The owner fetches and compares the schemas.
//
// A replica is refused if it would misread the messages of an older, serving version. That includes a canary,
// whose percentage may be left over from its rollout. A version that hangs cannot block its own fix: it does
// not count if its replicas are stuck, or do not provide their schema in time. A refusal outlasts an outage
// or a restart of that version, and ends when it has been stopped or taken out of rotation. A replica that
// has been admitted only reports the conflicts that it meets later, unless it is a canary, which yields to
// the stable version.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include <troupe/member.hpp>
#include <troupe/time.hpp>

#include "node/versions/service_version.hpp"

namespace troupe::versions {

/// Not thread-safe.
class schema_gate {
 public:
  /// How long a new replica waits for the schema of a version.
  static constexpr duration fetch_timeout = std::chrono::seconds(10);
  /// How long a refusal outlasts the last replica of the conflicting version, which may be restarting.
  static constexpr duration restart_grace = std::chrono::seconds(5);

  struct verdict {
    ready_state state = ready_state::ready;  // `ready` if the gate is open, or else `starting` or `refused`
    std::string reason{};                    // why the gate is closed
    std::string warning{};                   // a conflict or a failed comparison that does not close it
    time_point expires_at = never;           // when to call `decide` again, even if nothing has changed
  };

  /// `own_digest` is 0 for a service without a schema, whose gate is always open.
  explicit schema_gate(std::uint64_t own_digest) : own_digest_(own_digest) {}

  /// Returns the digests of the schemas that the owner must start to fetch. It retries each for as long as
  /// `awaits` is true.
  std::vector<std::uint64_t> update(const std::vector<service_version>& ordered, time_point now);
  bool awaits(std::uint64_t digest) const;
  /// `misread` describes a message that one of the versions would misread, or is empty.
  void on_compared(std::uint64_t digest, std::string misread);
  void on_fetch_failed(std::uint64_t digest, std::string reason, time_point now);

  /// Records that the replica has become ready.
  void admit() { is_admitted_ = true; }
  verdict decide(const std::vector<service_version>& ordered, bool is_canary, time_point now);

 private:
  struct comparison {
    time_point started;
    std::optional<std::string> misread{};  // set once the schemas have been compared
    std::string failure{};                 // set once `fetch_timeout` has expired
  };

  struct refusal {
    std::uint64_t digest = 0;  // of the conflicting version
    std::string reason;
    time_point expires_at = never;
  };

  bool must_compare(const service_version& other) const;
  /// Ends the refusal, or sets when it expires.
  void review_refusal(const std::vector<service_version>& ordered, time_point now);

  std::uint64_t own_digest_;
  bool is_admitted_ = false;
  std::optional<refusal> refusal_;
  std::map<std::uint64_t, comparison> comparisons_;  // by the other version's digest
};

}  // namespace troupe::versions
