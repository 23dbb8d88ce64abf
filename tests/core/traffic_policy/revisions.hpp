// Sample revisions of traffic policies.
#pragma once

#include <string>
#include <vector>

#include "traffic_policy/policy_store.hpp"

namespace troupe {

inline policy_revision make_revision(std::string service, std::uint64_t version,
                                     std::size_t text_bytes = 200) {
  return {std::move(service), version, 1000 + version, "alice", std::string(text_bytes, 'x')};
}

/// Returns the versions 1 to `last_version` of the policies of the services "s0", "s1", and so on.
inline std::vector<policy_revision> make_revisions(std::size_t service_count, std::uint64_t last_version,
                                                   std::size_t text_bytes = 200) {
  std::vector<policy_revision> revisions;
  for (std::size_t service = 0; service < service_count; ++service)
    for (std::uint64_t version = 1; version <= last_version; ++version)
      revisions.push_back(make_revision("s" + std::to_string(service), version, text_bytes));
  return revisions;
}

inline std::vector<std::string> encoded(const std::vector<policy_revision>& revisions) {
  std::vector<std::string> entries;
  for (const auto& revision : revisions) entries.push_back(encode_revision(revision));
  return entries;
}

/// Returns true if `store` has changed.
inline bool merge_into(policy_store& store, const std::vector<policy_revision>& revisions) {
  const auto previous_digest = store.digest();
  store.merge(encoded(revisions));
  return store.digest() != previous_digest;
}

}  // namespace troupe
