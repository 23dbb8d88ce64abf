// The database backends. Each is an optional component, so its function is null unless the program links it.
#pragma once

#include <memory>
#include <string>
#include <string_view>

#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

/// The component troupe::sqlite: a file with a write-ahead log. The processes of one machine share it and
/// write one at a time, so a process that is frozen during a commit delays all saves. `place` is a path,
/// optionally followed by "?synchronous=full". Errors: see `open`.
[[gnu::weak]] result<std::unique_ptr<database>> open_sqlite(std::string_view place, if_missing then);

/// The component troupe::postgres. A batch is one statement, so a node that freezes or is cut off holds no
/// lock. Errors: see `open`.
[[gnu::weak]] result<std::unique_ptr<database>> open_postgres(std::string uri, if_missing then);

}  // namespace troupe::storage
