// Group commit: adapts blocking database connections to the asynchronous `store` interface.
//
// Each connection has its own thread, and the saves that arrive while the thread is busy form its next
// transaction. A lone save therefore starts immediately, while concurrent saves share the cost of one commit.
// Loads and scans use separate connections, so they never queue behind a commit.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

namespace troupe::storage {

/// The version of the tables that this release writes. Version 1 has the same columns, but a release that
/// writes it would drop the fields that rows have gained since.
inline constexpr std::int64_t schema_version = 2;
/// Fails with `failed_precondition` unless this release can read tables of `version`. `store_name` is used in
/// the error message.
result<void> check_schema(std::int64_t version, const std::string& store_name);

/// Returns the smallest key that the page may contain, for a scan of one service.
inline std::string first_key(const scan_range& range) {
  return range.after.service == range.service ? range.after.key + '\0' : "";
}

/// An operation fails if the database does not respond for this long.
inline constexpr duration database_timeout = 5s;

/// A blocking connection to a database, used by one thread. The operations are batch versions of those of
/// `store`: `load` and `save` return one result per row, in the same order. A connection must remain usable
/// after an error.
class database {
 public:
  virtual ~database() = default;

  virtual result<std::vector<row>> load(std::span<const row> queries) = 0;
  /// REQUIRES: no two rows have the same service and key.
  virtual result<std::vector<save_result>> save(std::span<const row_update> updates) = 0;
  virtual result<std::vector<row>> scan(const scan_range& range) = 0;
};

/// Returns a store that batches concurrent saves into one transaction. It calls `connect` to open
/// `connections` database connections for saves, and as many again for loads and scans. Fails with the error
/// of `connect`, or with `resource_exhausted` if a thread cannot be started.
result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections);

}  // namespace troupe::storage
