// Group commit: adapts blocking database connections to the asynchronous `store` interface.
//
// Each connection has its own thread, and the saves that arrive while the thread is busy form its next
// transaction. A lone save therefore starts immediately, while concurrent saves share the cost of one commit.
//
// Requests of different kinds and sizes wait in separate queues. A connection takes turns among its queues,
// one batch of bounded size at a time, so that a backlog in one queue does not block another. Scans and
// Troupe's own rows also have connections of their own. See decision record 14.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <thread>
#include <vector>

#include <troupe/store.hpp>
#include <troupe/time.hpp>

namespace troupe::storage {

/// The format level of the store: of its tables, and of all that Troupe writes into them. RELEASING.md says
/// when it must rise.
inline constexpr std::int64_t schema_version = 4;
/// Fails with `failed_precondition` unless `version` is `schema_version`.
result<void> check_schema(std::int64_t version, const std::string& store_name);

/// Returns the smallest key that the page may contain, for a scan of one service.
inline std::string first_key(const scan_range& range) {
  return range.after.service == range.service ? range.after.key + '\0' : "";
}

/// Reads the monotonic clock. Databases always run in real time.
time_point current_time();

/// Starts a thread that blocks all signals, because a store may be opened before the program sets up its
/// signal handling. Fails with `resource_exhausted`.
result<std::thread> start_storage_thread(std::function<void()> body);

/// The responses to a batch of requests, in the same order. A request that was put off has no response.
template <class Response>
using batch_result = result<std::vector<std::optional<Response>>>;

enum class transaction_kind : bool {
  snapshot,   // only reads, sees no later commit, and does not block writers
  exclusive,  // blocks all other writers
};

/// A blocking connection to a database, used by one thread. The operations are those of `store`, or batch
/// versions of them. A connection must remain usable after an error.
class database {
 public:
  virtual ~database() = default;

  /// Reads the store's schema version, and returns what `check_schema` makes of it.
  virtual result<void> check_version() = 0;
  /// Puts off a query if it would return more than `max_bytes` of `row::bytes`.
  virtual batch_result<row> load(std::span<const row> queries, std::uint32_t max_bytes) = 0;
  /// Puts off an update if another transaction has locked its row or one of its entries. Nothing of that
  /// update is written, and it can be retried.
  /// REQUIRES: no two rows have the same service and key.
  virtual batch_result<save_result> save(std::span<const row_update> updates) = 0;
  /// Puts off a query if its page would have more than `max_bytes` of `entry::bytes`.
  virtual batch_result<entry_page> read(std::span<const entry_query> queries, std::uint32_t max_bytes) = 0;
  virtual result<std::vector<row>> scan(const scan_range& range) = 0;
  virtual result<entry_page> scan_due(const due_query& query) = 0;

  // The `troupe actor store` commands use the remaining functions.

  /// Returns one page of all entries, ordered by service, key and name. `after` is the last entry of the
  /// previous page, or empty for the first page. `limit` is at least 1.
  virtual result<entry_page> scan_entries(const entry& after, std::uint32_t limit) = 0;
  /// Starts a transaction that includes all operations until `commit`. After an error, or to roll the
  /// transaction back, destroy the connection.
  virtual result<void> begin(transaction_kind kind) = 0;
  virtual result<void> delete_all() = 0;
  virtual result<void> delete_service(const std::string& service) = 0;
  virtual result<void> commit() = 0;
};

struct pool_options {
  /// The connections for actors, at least 2. Half are for saves, and half for loads and reads. The store
  /// opens two more: one for scans, and one for Troupe's own rows.
  unsigned size = 2;
  /// True if the database runs one write transaction at a time. Troupe's own saves then use the actors'
  /// connection, where they get the next turn, instead of competing with it for the lock.
  bool has_single_writer = false;
  duration timeout{};  // a request fails if it has not started within this time
};

/// Returns a store that batches concurrent saves into one transaction. It calls `connect` to open each
/// connection. Fails with the error of `connect`, or with `resource_exhausted` if a thread cannot be started.
result<std::shared_ptr<store>> with_group_commit(
    const std::function<result<std::unique_ptr<database>>()>& connect, const pool_options& pool);

/// Returns `failure` with one of the two codes that the operations of a `store` may report.
error as_store_error(const error& failure);

}  // namespace troupe::storage
