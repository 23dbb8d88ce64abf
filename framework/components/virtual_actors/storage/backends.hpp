// What the backends share, and the functions that open them. Each backend is an optional library, and its
// function is a weak symbol that is null unless the program links that library.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

struct store_options {
  bool is_durable = true;  // false with `durability=relaxed`
  unsigned pool_size = 4;
  duration request_timeout = 5s;
  std::string password_file{};  // empty if libpq finds the password itself
  /// False for a backup file, which must be readable on a read-only file system. Not a parameter of a
  /// location.
  bool uses_write_ahead_log = true;
};

struct store_location {
  std::string address;  // the location without Troupe's parameters; it keeps all others
  store_options options;
  /// Counts the connections to this location that have stopped responding. Copies of this object share it.
  std::shared_ptr<std::atomic<unsigned>> dead_connections = std::make_shared<std::atomic<unsigned>>();
};

/// Fails with `invalid_argument` if one of Troupe's parameters has an invalid value. The error quotes nothing
/// from `location`, which may contain a password.
result<store_location> parse_location(std::string_view location);

/// Collects entries into an `entry_page`, so that all backends end a page at the same entry.
class page_builder {
 public:
  /// `limit` is the maximum number of entries.
  explicit page_builder(std::uint32_t limit) : limit_(limit) {}

  /// Appends an entry. Returns false if the page is now full.
  bool add(entry next) {
    bytes_ += next.bytes.size();
    page_.entries.push_back(std::move(next));
    page_.is_full = page_.entries.size() >= limit_ || bytes_ >= entry_page::max_bytes;
    return !page_.is_full;
  }

  /// Makes this the page of a query with `entry_order::count_by_name`.
  void set_count(std::uint64_t count, std::string last_name) {
    if (count > 0) page_ = {{{.name = std::move(last_name)}}, count >= limit_, 0, count};
  }

  /// Returns the total size of the entries' `bytes`.
  std::size_t bytes() const { return bytes_; }

  entry_page take(std::uint64_t row_version = 0) {
    page_.version = row_version;
    return std::move(page_);
  }

 private:
  std::uint32_t limit_;
  std::size_t bytes_ = 0;
  entry_page page_;
};

/// Returns a store that invokes callbacks synchronously, on the calling thread.
std::shared_ptr<store> make_memory_store();

/// Like `open`, but if the database is unavailable or slow to respond, returns a store that keeps trying to
/// open it in the background. Until that succeeds, each operation fails at once with the last attempt's
/// error.
result<std::shared_ptr<store>> open_lazily(std::string_view location);

/// Opens one connection to the SQLite or PostgreSQL database at `location`. See `open` for the errors.
result<std::unique_ptr<database>> connect_database(store_location location, if_missing on_missing);

/// Opens an SQLite database in WAL mode (component troupe::sqlite). The processes of one machine can share
/// the file but write one at a time, so a process that freezes during a commit delays all saves. The address
/// is a path. See `open` for the errors.
[[gnu::weak]] result<std::unique_ptr<database>> open_sqlite(const store_location& location,
                                                            if_missing on_missing);

/// Connects to PostgreSQL (component troupe::postgres). Each batch is sent together with its commit, so the
/// server does not hold locks while it waits for a node's next request. See `open` for the errors.
[[gnu::weak]] result<std::unique_ptr<database>> open_postgres(const store_location& location,
                                                              if_missing on_missing);

}  // namespace troupe::storage
