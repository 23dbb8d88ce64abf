// Maglev hashing with bounded loads: looks up the replica for the call's affinity key in a table
// (maglev_table.hpp). Falls back to `dynamic_score` if the call has no key, or if the key's replica and all
// its fallbacks exceed the load bound.
//
// The table contains all replicas. One that is overloaded or currently not a candidate is skipped at lookup
// time, so the keys of other replicas do not move. A pick is O(1), but the first one after a replica is added
// or removed takes about a millisecond to rebuild the table.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include <troupe/balancing/policy.hpp>

#include "balancing/policies/dynamic_score.hpp"
#include "balancing/policies/maglev_table.hpp"

namespace troupe::balancing {

class maglev final : public policy {
 public:
  std::string_view name() const override { return "maglev"; }
  pick_result pick(const candidates& replicas, const pick_args& args, random_source& random) override;

 private:
  void rebuild_table(const replica_table& all_replicas);

  dynamic_score fallback_;
  maglev_table table_;
  std::vector<maglev_table::member> members_;
  std::uint64_t built_version_ = 0;  // the `replica_table::version` from which `table_` was built
};

}  // namespace troupe::balancing
