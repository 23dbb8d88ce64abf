// Copies the actors of one store into another, for `troupe actor store backup`, `restore` and `copy`. The
// source is read in one snapshot, and the target is written in one transaction. All entries are copied.
// The schemas are copied too, but the target has its own id. Troupe's other rows, such as shard directories,
// are not copied, and are removed from the target. All functions throw `command_error`.
#pragma once

#include <string>

#include "separate_programs.hpp"

namespace troupe::command {

/// Writes a new SQLite store `file`, which appears only once it is complete and durable.
copy_totals back_up_store(const std::string& location, const std::string& file);
copy_totals restore_store(const std::string& file, const std::string& location, const copy_options& options);
copy_totals copy_store(const std::string& from, const std::string& to, const copy_options& options);
/// Deletes all that the store holds for `service`, in one transaction.
void drop_service(const std::string& location, const std::string& service);

}  // namespace troupe::command
