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

result<std::shared_ptr<store>> open(std::string_view place, if_missing then) {
  constexpr std::string_view sqlite = "sqlite:";
  if (place == "memory") return make_memory_store();
  if (place.starts_with("postgresql://") || place.starts_with("postgres://")) {
    if (open_postgres == nullptr) return not_linked("PostgreSQL", "postgres");
    return with_group_commit([&] { return open_postgres(std::string(place), then); }, 2);
  }
  if (place.starts_with(sqlite)) place.remove_prefix(sqlite.size());
  // What was meant for a server must not become a file's name. It is not repeated: it may hold a password.
  const auto path = place.substr(0, place.find('?'));
  if (path.empty() || path.find_first_of(":=") != std::string_view::npos)
    return error{
        code::invalid_argument,
        "that is no store: say the path of a file for SQLite, postgresql://HOST/DATABASE, or memory"};
  if (open_sqlite == nullptr) return not_linked("SQLite", "sqlite");
  return with_group_commit([&] { return open_sqlite(place, then); }, 1);
}

}  // namespace troupe::storage
