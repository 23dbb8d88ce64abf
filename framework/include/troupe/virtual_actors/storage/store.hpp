// Where virtual actors keep what must outlive them: rows by service and key, each with a version that a save
// compares and sets. That is all that ownership and state rest on.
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

struct row {
  std::string service;
  std::string key;            // any bytes
  std::uint64_t version = 0;  // the fence: how often it was saved. 0: there is no such row
  std::uint32_t shard = 0;
  std::uint64_t due = 0;  // its next reminder, in microseconds since 1970; 0: it has none
  std::string bytes;
};

enum class save_result : bool { conflict, ok };

/// One page of rows.
struct scan_range {
  /// Those with reminders, without their bytes.
  struct reminder_filter {
    std::string service;
    std::uint64_t until = 0;
    std::string shards;  // a character for each: '1' where it is wanted
  };
  std::optional<reminder_filter> due;  // these, by `due` and key. None: all, by service and key
  row after;                           // the last one of the page before, if any
  std::uint32_t limit = 256;
};

template <class Value>
using callback = std::function<void(result<Value>)>;

/// From any thread, and without blocking. Each callback is told once, on any thread, and must not block.
/// Loads and saves of one row are linearizable. Errors: unavailable.
class store {
 public:
  virtual ~store() = default;

  /// The row of that service and key; without its bytes where it has the version that `known` has.
  virtual void load(row known, callback<row> done) = 0;
  /// Where the row has the version before `next`'s, or is not there. After an error it may have been saved,
  /// or may still be.
  virtual void save(row next, callback<save_result> done) = 0;
  virtual void scan(scan_range which, callback<std::vector<row>> done) = 0;
};

enum class if_missing : bool { fail, create };

/// Blocks until it is there. `place` is one of
///
///   memory                          gone with the last copy of the pointer
///   bank.db, sqlite:bank.db         SQLite, for the processes of one machine. A loss of power may take the
///                                   last saves, unless "?synchronous=full" follows
///   postgresql://ann@one,two/bank   as libpq reads it: of several hosts the one that takes writes
///
/// Errors: invalid_argument for another place; unavailable; not_found; failed_precondition where a later
/// release has made its tables; unimplemented if the program does not link troupe::sqlite or
/// troupe::postgres.
result<std::shared_ptr<store>> open(std::string_view place, if_missing then = if_missing::create);

}  // namespace troupe::storage
