// Copies the actors of one store into another, for `troupe store backup`, `restore` and `copy`. The source is
// read in one snapshot, and the target is written in one transaction. All entries are copied. Troupe's own
// rows, such as shard directories, are not copied, and are removed from the target. All functions throw
// `command_error`.
#pragma once

#include <cstdint>
#include <string>

namespace troupe::command {

struct copy_options {
  bool overwrite = false;  // replace the target's actors
  bool force = false;      // even if nodes are using the target, or the source has damaged rows or entries
};

struct copy_totals {
  std::uint64_t rows = 0, entries = 0;
  std::uint64_t bytes = 0;  // of both
};

/// Writes a new SQLite store `file`, which appears only once it is complete and durable.
copy_totals back_up_store(const std::string& location, const std::string& file);
copy_totals restore_store(const std::string& file, const std::string& location, const copy_options& options);
copy_totals copy_store(const std::string& from, const std::string& to, const copy_options& options);

}  // namespace troupe::command
