#include <thread>

#include <troupe/store.hpp>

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

bool is_postgres(const store_location& location) {
  return location.address.starts_with("postgresql://") || location.address.starts_with("postgres://");
}

result<std::shared_ptr<store>> open_database(const store_location& location, if_missing on_missing) {
  if (location.address == "memory") return make_memory_store();
  const bool is_sqlite = !is_postgres(location);
  return with_group_commit([&] { return connect_database(location, on_missing); },
                           {.size = is_sqlite ? 2 : location.options.pool_size,
                            .has_single_writer = is_sqlite,
                            .timeout = location.options.request_timeout});
}

}  // namespace

result<std::unique_ptr<database>> connect_database(store_location location, if_missing on_missing) {
  constexpr std::string_view sqlite_prefix = "sqlite:";
  auto& address = location.address;
  if (is_postgres(location)) {
    if (open_postgres == nullptr) return not_linked("PostgreSQL", "postgres");
    return open_postgres(location, on_missing);
  }
  if (address.starts_with(sqlite_prefix)) address.erase(0, sqlite_prefix.size());
  // A mistyped connection string must not become a file name. The error does not quote it, because it may
  // contain a password.
  const auto path = address.substr(0, address.find('?'));
  if (path.empty() || path.find_first_of(":=") != std::string::npos)
    return error{code::invalid_argument,
                 "invalid store location; expected the path of an SQLite file, postgresql://HOST/DATABASE, "
                 "or 'memory'"};
  if (path != address)
    return error{code::invalid_argument,
                 "unknown store parameter; SQLite accepts durability, request_timeout and startup_timeout"};
  if (open_sqlite == nullptr) return not_linked("SQLite", "sqlite");
  return open_sqlite(location, on_missing);
}

result<std::shared_ptr<store>> open(std::string_view location, if_missing on_missing) {
  const auto parsed = parse_location(location);
  if (!parsed) return parsed.error();
  return open_database(*parsed, on_missing);
}

result<std::shared_ptr<store>> open_when_available(std::string_view location,
                                                   const std::function<void(const std::string&)>& log) {
  constexpr duration retry_interval = 250ms, log_interval = 10s;
  const auto parsed = parse_location(location);
  if (!parsed) return parsed.error();
  const auto limit = format_duration(parsed->options.startup_timeout);
  const auto deadline = current_time() + parsed->options.startup_timeout;
  for (auto next_log = current_time();; std::this_thread::sleep_for(retry_interval)) {
    auto opened = open_database(*parsed, if_missing::create);
    if (opened || opened.error().code != code::unavailable) return opened;
    const auto now = current_time();
    if (now >= deadline)
      return error{code::unavailable, "the store did not become available within " + limit +
                                          " (startup_timeout): " + opened.error().message};
    if (now < next_log) continue;
    next_log = now + log_interval;
    log("waiting up to " + limit + " for the store: " + opened.error().message);
  }
}

}  // namespace troupe::storage
