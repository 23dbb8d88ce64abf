// The storage interface for virtual actors: a key-value store with versioned rows and compare-and-set. Both
// actor state and shard ownership rely only on this interface. Call `open` for a built-in backend, or
// implement `store` to add another. See guides/virtual-actors.md.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/base/result.hpp>

namespace troupe::storage {

/// One stored record, identified by `service` and `key`.
struct row {
  std::string service;
  std::string key;            // arbitrary bytes
  std::uint64_t version = 0;  // grows with each save, up to 2^63 - 1; 0 if the row does not exist
  std::uint32_t shard = 0;
  std::uint64_t due = 0;  // when the next reminder is due, in Unix microseconds; 0 if there is none
  std::string bytes;
};

/// A conditional write of one row: an insertion, a replacement or a deletion.
struct row_update {
  /// The row to store. Its version is any number above `expected_version`, or 0 to delete the row. A row that
  /// is created again after a deletion must not reuse a version, or a stale writer could overwrite it.
  row new_row;
  /// The version that the stored row must have. 0 means that the row must not exist.
  std::uint64_t expected_version = 0;
};

enum class save_result : bool { conflict, ok };

/// Selects one page of rows for `store::scan`.
struct scan_range {
  /// Selects the rows of one service that have a reminder due. They are returned without their `bytes`.
  struct reminder_filter {
    std::string service;
    std::uint64_t until = 0;  // the latest due time to include, in microseconds since the Unix epoch
    std::string shards;       // the shards to scan: character i is '1' if shard i is included
  };
  /// If set, the matching rows are returned, ordered by due time and key. Otherwise all rows are returned,
  /// ordered by service and key.
  std::optional<reminder_filter> due;
  /// If not empty, only the rows of this service are returned, ordered by key. Ignored if `due` is set.
  std::string service;
  row after;                  // the last row of the previous page; empty for the first page
  std::uint32_t limit = 256;  // the maximum number of rows in the page
};

template <class Value>
using callback = std::function<void(result<Value>)>;

/// An asynchronous store. All functions are thread-safe and must not block. Each callback is invoked exactly
/// once, on any thread, and must not block either. Loads and saves of one row are linearizable. Failures are
/// reported as `unavailable`. Their messages are meant for the log, and may name a host, a file or a table.
class store {
 public:
  virtual ~store() = default;

  /// Loads the row with the service and key of `query`. If the stored version equals `query.version`, the row
  /// is returned without its `bytes`. A row that does not exist is returned with version 0. Any version other
  /// than `query.version` is returned only once it is as durable as an acknowledged save.
  virtual void load(row query, callback<row> on_done) = 0;
  /// Applies `update` if the stored version equals `update.expected_version`. Otherwise the result is
  /// `conflict`. After an error the outcome is unknown: the write may have been committed, or may still be
  /// committed later.
  virtual void save(row_update update, callback<save_result> on_done) = 0;
  /// Returns one page of rows. A page with fewer than `range.limit` rows is the last one. Unlike a load,
  /// a scan may return a commit that a database failover can still undo.
  virtual void scan(scan_range range, callback<std::vector<row>> on_done) = 0;
};

/// What `open` does if the database file or Troupe's tables do not exist.
enum class if_missing : bool { fail, create };

/// Opens a store. It blocks, but makes only one attempt. `location` is one of:
///
///   memory                          In memory. The data is lost when the store is destroyed.
///   bank.db, sqlite:bank.db         SQLite, for the processes of one machine.
///   postgresql://ann@one,two/bank   A libpq URI. Of several hosts, the one that accepts writes is used.
///
/// Parameters can follow, as in "bank.db?durability=relaxed&request_timeout=2s". These are the defaults:
/// - `durability=full`: an acknowledged save survives a power failure. `relaxed` does not wait for the disk.
/// - `pool_size=4`: the number of PostgreSQL connections, from 2 to 64.
/// - `request_timeout=5s`: the limit on waiting in the queue, and then for the database. 10 ms to 1 h.
/// - `startup_timeout=60s`: how long `open_when_available` waits. 0 s to 24 h.
///
/// Errors, which never contain the password:
/// - `invalid_argument` if `location` has none of these forms.
/// - `unavailable` if the database is unreachable, read-only or locked, so that a later attempt may succeed.
/// - `permission_denied` if PostgreSQL rejects the login.
/// - `not_found` if the PostgreSQL database or role does not exist, or if the file or the tables do not exist
///   and `on_missing` is `fail`.
/// - `failed_precondition` if the tables have another schema version, a privilege is missing, the SQLite
///   file is unusable, or PostgreSQL runs with fsync=off.
/// - `unimplemented` if the program does not link troupe::sqlite or troupe::postgres, as required.
result<std::shared_ptr<store>> open(std::string_view location, if_missing on_missing = if_missing::create);

/// Like `open` with `if_missing::create`, but retries `unavailable` errors until the location's
/// `startup_timeout` has passed. While it waits, it passes the reason to `log` every 10 seconds.
result<std::shared_ptr<store>> open_when_available(std::string_view location,
                                                   const std::function<void(const std::string&)>& log);

}  // namespace troupe::storage
