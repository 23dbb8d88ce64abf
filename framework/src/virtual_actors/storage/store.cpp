#include <troupe/virtual_actors/storage/store.hpp>

#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/storage/database.hpp"
#include "virtual_actors/storage/memory.hpp"

namespace troupe::storage {

namespace {

error not_linked(const std::string& database, const std::string& component) {
  return {code::unimplemented, "this program was built without " + database +
                                   " support; link it with troupe::" + component + " (pkg-config: troupe-" +
                                   component + ")"};
}

}  // namespace

result<std::shared_ptr<store>> open(std::string_view location, if_missing on_missing) {
  constexpr std::string_view sqlite_prefix = "sqlite:";
  if (location == "memory") return make_memory_store();
  if (location.starts_with("postgresql://") || location.starts_with("postgres://")) {
    if (open_postgres == nullptr) return not_linked("PostgreSQL", "postgres");
    return with_group_commit([&] { return open_postgres(std::string(location), on_missing); }, 2);
  }
  if (location.starts_with(sqlite_prefix)) location.remove_prefix(sqlite_prefix.size());
  // A mistyped connection string must not become a file name. The error does not quote it, because it may
  // contain a password.
  const auto path = location.substr(0, location.find('?'));
  if (path.empty() || path.find_first_of(":=") != std::string_view::npos)
    return error{code::invalid_argument,
                 "invalid store location; expected the path of an SQLite file, postgresql://HOST/DATABASE, "
                 "or 'memory'"};
  if (open_sqlite == nullptr) return not_linked("SQLite", "sqlite");
  return with_group_commit([&] { return open_sqlite(location, on_missing); }, 1);
}

}  // namespace troupe::storage
