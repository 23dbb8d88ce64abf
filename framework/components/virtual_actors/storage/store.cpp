#include <algorithm>
#include <future>
#include <mutex>
#include <thread>
#include <utility>

#include <troupe/store.hpp>

#include "base/strings.hpp"
#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/storage/database.hpp"

namespace troupe::storage {

namespace {

error invalid_parameter(std::string_view name, const std::string& expected) {
  return {code::invalid_argument,
          "the store parameter '" + std::string(name) + "' is invalid; expected " + expected};
}

/// Applies a parameter of the form NAME=VALUE. Returns false if it is not one of Troupe's.
result<bool> apply_parameter(std::string_view parameter, store_options& options) {
  const auto name = parameter.substr(0, parameter.find('='));
  const auto value = parameter.substr(std::min(name.size() + 1, parameter.size()));
  if (name == "durability") {
    if (value != "full" && value != "relaxed") return invalid_parameter(name, "'full' or 'relaxed'");
    options.is_durable = value == "full";
  } else if (name == "pool_size") {
    options.pool_size = strings::parse_number<unsigned>(value).value_or(0);
    if (options.pool_size < 2 || options.pool_size > 64)
      return invalid_parameter(name, "a number from 2 to 64");
  } else if (name == "request_timeout") {
    const auto timeout = parse_duration(value);
    if (!timeout || *timeout < 10ms || *timeout > 1h)
      return invalid_parameter(name, "a duration from 10ms to 1h");
    options.request_timeout = *timeout;
  } else if (name == "password_file") {
    if (value.empty()) return invalid_parameter(name, "the path of a file");
    options.password_file = value;
  } else {
    return false;
  }
  return true;
}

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

/// Stands in for a store that another thread is still opening.
class lazy_store final : public store {
 public:
  /// Returns the outcome of the last attempt to open the store.
  result<std::shared_ptr<store>> target() const {
    const std::lock_guard lock(mutex_);
    return target_;
  }
  void set_target(result<std::shared_ptr<store>> opened) {
    const std::lock_guard lock(mutex_);
    target_ = std::move(opened);
  }

  void load(row query, callback<row> on_done) override { forward(&store::load, query, on_done); }
  void save(row_update update, callback<save_result> on_done) override {
    forward(&store::save, update, on_done);
  }
  void read(entry_query query, callback<entry_page> on_done) override {
    forward(&store::read, query, on_done);
  }
  void scan(scan_range range, callback<std::vector<row>> on_done) override {
    forward(&store::scan, range, on_done);
  }
  void scan_due(due_query query, callback<entry_page> on_done) override {
    forward(&store::scan_due, query, on_done);
  }

 private:
  void forward(auto method, auto& request, auto& on_done) const {
    const auto opened = target();
    if (!opened) return on_done(as_store_error(opened.error()));
    std::invoke(method, *opened, std::move(request), std::move(on_done));
  }

  mutable std::mutex mutex_;
  result<std::shared_ptr<store>> target_ =
      error{code::unavailable, "cannot connect: the database has not responded yet"};
};

/// Tries to open `location` until that succeeds or `waiting` is destroyed.
void keep_opening(const store_location& location, const std::weak_ptr<lazy_store>& waiting,
                  const std::shared_ptr<std::promise<void>>& first_attempt) {
  constexpr duration retry_interval = 500ms;
  for (bool is_first = true; !waiting.expired(); std::this_thread::sleep_for(retry_interval)) {
    auto opened = open_database(location, if_missing::create);
    const bool is_open = static_cast<bool>(opened);
    if (const auto lazy = waiting.lock()) lazy->set_target(std::move(opened));
    if (std::exchange(is_first, false)) first_attempt->set_value();
    if (is_open) return;
  }
}

}  // namespace

result<store_location> parse_location(std::string_view location) {
  // Search from the end, because libpq accepts a question mark in the password.
  auto position = location.rfind('?');
  store_location parsed{std::string(location.substr(0, position)), {}};
  for (char separator = '?'; position != std::string_view::npos;) {
    const auto start = position + 1;
    position = location.find('&', start);
    const auto parameter = location.substr(start, position - start);
    const auto is_known = apply_parameter(parameter, parsed.options);
    if (!is_known) return is_known.error();
    if (*is_known) continue;
    parsed.address.append(1, separator).append(parameter);
    separator = '&';
  }
  return parsed;
}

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
                 "unknown store parameter; SQLite accepts durability and request_timeout"};
  if (open_sqlite == nullptr) return not_linked("SQLite", "sqlite");
  return open_sqlite(location, on_missing);
}

result<std::shared_ptr<store>> open(std::string_view location, if_missing on_missing) {
  const auto parsed = parse_location(location);
  if (!parsed) return parsed.error();
  return open_database(*parsed, on_missing);
}

result<std::shared_ptr<store>> open_lazily(std::string_view location) {
  constexpr duration max_start_delay = 1500ms;
  const auto parsed = parse_location(location);
  if (!parsed) return parsed.error();
  const auto is_final = [](const auto& opened) { return opened || opened.error().code != code::unavailable; };
  // A local file needs no time limit. It is unavailable only if another process keeps it locked.
  if (!is_postgres(*parsed))
    if (auto opened = open_database(*parsed, if_missing::create); is_final(opened)) return opened;
  const auto lazy = std::make_shared<lazy_store>();
  const auto first_attempt = std::make_shared<std::promise<void>>();
  auto thread =
      start_storage_thread(std::bind_front(keep_opening, *parsed, std::weak_ptr(lazy), first_attempt));
  if (!thread) return thread.error();
  thread->detach();  // an attempt cannot be interrupted, and must not delay a shutdown
  first_attempt->get_future().wait_for(max_start_delay);
  if (auto opened = lazy->target(); is_final(opened)) return opened;
  return std::shared_ptr<store>(lazy);
}

}  // namespace troupe::storage
