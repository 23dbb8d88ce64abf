// The checks that a replica must pass before it serves actors: it has the same store as the other replicas,
// and its types can read the stored data. See framework/docs/guides/stored-data.md.
//
// The store's catalog consists of a row with its random id, and one `schema_history` for each service and
// each type of topic messages.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "reflection/stored_schema.hpp"
#include "virtual_actors/instance/runtime_context.hpp"
#include "virtual_actors/sharding/shard_lease_manager.hpp"
#include "virtual_actors/sharding/store_proof.hpp"

namespace troupe::virtual_actors {

/// Returns the rows of all schema histories.
task<result<std::vector<storage::row>>> load_schemas(const runtime_context& runtime);

class store_catalog {
 public:
  /// Both arguments must outlive this object. `leases` provides the membership and the directory.
  store_catalog(const runtime_context& runtime, const sharding::shard_lease_manager& leases)
      : runtime_(runtime), leases_(leases), proof_(runtime.self, runtime.options.lease) {}

  /// Runs the checks. Call it after each read of the directory. Once this node is a member and has the same
  /// store as the others, also records its schemas, and then no longer uses the store. A wrong id or schema
  /// is final.
  task<result<void>> verify();
  /// Returns true if `verify` has succeeded since this node joined, and so has seen the other replicas.
  bool is_confirmed() const { return is_confirmed_ && !rejection_; }
  /// Makes `verify` read the store again, because it has lost data.
  void invalidate() {
    is_verified_ = false;
    proof_.record_rollback();
  }

 private:
  bool is_member() const { return leases_.membership().find(runtime_.self) != nullptr; }
  task<result<void>> verify_store();
  task<result<void>> read_id();
  task<result<void>> prove_shared_store();
  result<void> check_for_lost_data() const;
  /// Checks `own` against the history in the row `name`, and adds it if `has_recorded_` is set.
  task<result<void>> register_schema(std::string name, reflection::stored_schema own);
  task<result<void>> check_for_rename() const;

  const runtime_context& runtime_;
  const sharding::shard_lease_manager& leases_;
  sharding::store_proof proof_;
  std::uint64_t id_ = 0;
  std::uint32_t min_version_ = 0;  // the highest that the directory has had
  bool is_verified_ = false, has_recorded_ = false, is_confirmed_ = false;
  std::optional<error> rejection_;
};

}  // namespace troupe::virtual_actors
