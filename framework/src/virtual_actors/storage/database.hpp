// Group commit: adapts blocking database connections to the asynchronous `store` interface.
//
// Each connection has its own thread, and the saves that arrive while the thread is busy form its next
// transaction. A lone save therefore starts immediately, while concurrent saves share the cost of one commit.
// Loads and scans use separate connections, so they never queue behind a save. Saves of locked rows are
// retried in batches of their own, on one connection at a time.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <vector>

#include <troupe/base/time.hpp>
#include <troupe/virtual_actors/storage/store.hpp>

namespace troupe::storage {

/// The version of the tables that this release reads and writes.
inline constexpr std::int64_t schema_version = 1;
/// Fails with `failed_precondition` unless `version` is `schema_version`. `store_name` is used in the error
/// message.
result<void> check_schema(std::int64_t version, const std::string& store_name);

/// Returns the smallest key that the page may contain, for a scan of one service.
inline std::string first_key(const scan_range& range) {
  return range.after.service == range.service ? range.after.key + '\0' : "";
}

/// Reads the monotonic clock. Databases always run in real time.
time_point current_time();

/// `locked` means that another transaction holds the row. Nothing was written, and the save can be retried.
enum class write_outcome : std::uint8_t { ok, conflict, locked };

enum class transaction_kind : bool {
  snapshot,   // only reads, sees no later commit, and does not block writers
  exclusive,  // blocks all other writers
};

/// A blocking connection to a database, used by one thread. The operations are batch versions of those of
/// `store`: `load` and `save` return one result per row, in the same order. A connection must remain usable
/// after an error.
class database {
 public:
  virtual ~database() = default;

  virtual result<std::vector<row>> load(std::span<const row> queries) = 0;
  /// REQUIRES: no two rows have the same service and key.
  virtual result<std::vector<write_outcome>> save(std::span<const row_update> updates) = 0;
  virtual result<std::vector<row>> scan(const scan_range& range) = 0;

  // Backups use the remaining functions.

  /// Starts a transaction that includes all operations until `commit`. After an error, or to roll the
  /// transaction back, destroy the connection.
  virtual result<void> begin(transaction_kind kind) = 0;
  virtual result<void> delete_all() = 0;
  virtual result<void> commit() = 0;
};

/// Returns a store that batches concurrent saves into one transaction. It calls `connect` to open
/// `connections` database connections, of which half are for saves and half for loads and scans. A request
/// fails if it has not started within `timeout`. This function fails with the error of `connect`, or with
/// `resource_exhausted` if a thread cannot be started.
result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, unsigned connections,
    duration timeout);

}  // namespace troupe::storage
