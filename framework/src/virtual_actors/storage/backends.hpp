// The functions that open each kind of database. Each backend is an optional library, and its function is a
// weak symbol that is null unless the program links that library.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

/// Opens an SQLite database in WAL mode (component troupe::sqlite). The processes of one machine can share
/// the file but write one at a time, so a process that freezes during a commit delays all saves. `location`
/// is a path, optionally followed by "?synchronous=full". See `open` for the errors.
[[gnu::weak]] result<std::unique_ptr<database>> open_sqlite(std::string_view location, if_missing on_missing);

/// Connects to PostgreSQL (component troupe::postgres). Each batch is a single statement, so a node that
/// freezes or is partitioned away holds no locks. See `open` for the errors.
[[gnu::weak]] result<std::unique_ptr<database>> open_postgres(std::string uri, if_missing on_missing);

}  // namespace troupe::storage
