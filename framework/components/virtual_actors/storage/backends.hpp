// The functions that open each kind of database. Each backend is an optional library, and its function is a
// weak symbol that is null unless the program links that library.
#pragma once

#include <memory>

#include "virtual_actors/storage/database.hpp"
#include "virtual_actors/storage/location.hpp"

namespace troupe::storage {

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
