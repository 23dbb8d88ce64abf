#include <algorithm>
#include <utility>

#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/storage/postgres/postgres_connection.hpp"
#include "virtual_actors/storage/postgres/postgres_schema.hpp"

namespace troupe::storage {

namespace {

constexpr const char* postgres_save = "SELECT * FROM troupe_save_rows($1, $2, $3, $4, $5)";
constexpr const char* postgres_save_with_entries =
    "SELECT * FROM troupe_save_entries($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, "
    "$16, $17)";
constexpr const char* postgres_load = "SELECT * FROM troupe_load_rows($1, $2, $3, $4)";
constexpr const char* postgres_read = R"(
  SELECT name, shard, due, bytes, total, place, version,
    CASE WHEN ordering = 2 AND name IS NOT NULL THEN (SELECT troupe_await_standby()) END
  FROM troupe_read_entries($1, $2, $3, $4, $5, $6, $7, $8, $9))";
constexpr const char* postgres_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > ($1::text, $2::bytea) ORDER BY service, key LIMIT $3)";
constexpr const char* postgres_list_service = R"(
  SELECT * FROM troupe_rows WHERE service = $1 AND key >= $2 ORDER BY key LIMIT $3)";
constexpr const char* postgres_list_due = "SELECT * FROM troupe_scan_due($1, $2, $3, $4, $5, $6, $7, $8, $9)";
constexpr const char* postgres_list_entries = R"(
  SELECT name, shard, due, bytes, service, key FROM troupe_entries
  WHERE (service, key, name) > ($1::text, $2::bytea, $3::bytea) ORDER BY service, key, name LIMIT $4)";

/// Encodes an integer, by default as a bigint parameter. Parameters of type text or bytea need no encoding.
std::string postgres_number(std::uint64_t value, int bytes = 8) {
  std::string encoded;
  while (bytes-- > 0) encoded.push_back(static_cast<char>(value >> (8 * bytes)));
  return encoded;
}

/// The values are PostgreSQL's type OIDs.
enum column_type : std::uint8_t { bytea = 17, bigint = 20, text = 25 };

/// Encodes a list of records as one array parameter for each column.
class column_arrays {
 public:
  column_arrays(std::initializer_list<column_type> types) : types_(types), arrays_(types.size()) {}

  void add(const auto&... values) {
    auto array = arrays_.begin();
    (append(*array++, values), ...);
    ++size_;
  }

  /// Returns `parameters`, followed by the arrays.
  std::vector<std::string> take(std::vector<std::string> parameters = {}) {
    constexpr std::size_t dimensions = 1, has_nulls = 0, first_index = 1;
    for (std::size_t i = 0; i < types_.size(); ++i) {
      std::string header;
      for (const auto field : {dimensions, has_nulls, std::size_t{types_[i]}, size_, first_index})
        header += postgres_number(field, 4);
      parameters.push_back(header + std::move(arrays_[i]));
    }
    return parameters;
  }

 private:
  static void append(std::string& array, const std::string& value) {
    array.append(postgres_number(value.size(), 4)).append(value);
  }
  static void append(std::string& array, std::uint64_t value) { append(array, postgres_number(value)); }

  std::vector<column_type> types_;
  std::vector<std::string> arrays_;  // without their headers
  std::size_t size_ = 0;
};

bool changes_entries(const row_update& update) {
  return !update.deletions.empty() || !update.entries.empty();
}

std::vector<std::string> save_parameters(std::span<const row_update> updates, bool with_entries) {
  column_arrays rows{text, bytea, bigint, bytea, bigint};
  for (const auto& update : updates) {
    const auto& [service, key, version, bytes, store_time] = update.new_row;
    rows.add(service, key, version, bytes, update.expected_version);
  }
  if (!with_entries) return rows.take();
  column_arrays deletions{bigint, text, bytea, bytea, bytea};
  column_arrays entries{bigint, text, bytea, bytea, bigint, bigint, bytea};
  for (std::size_t place = 1; place <= updates.size(); ++place) {
    for (const auto& [service, key, first, end] : updates[place - 1].deletions)
      deletions.add(place, service, key, first, end);
    for (const auto& [service, key, name, shard, due, bytes] : updates[place - 1].entries)
      entries.add(place, service, key, name, shard, due, bytes);
  }
  return entries.take(deletions.take(rows.take()));
}

/// Packs a string of '0' and '1' in the bit order of PostgreSQL's `get_bit`.
std::string to_bitmap(const std::string& digits) {
  std::string bitmap((digits.size() + 7) / 8, '\0');
  for (std::size_t i = 0; i < digits.size(); ++i)
    if (digits[i] == '1') bitmap[i / 8] |= static_cast<char>(1 << i % 8);
  return bitmap;
}

result<std::vector<row>> to_rows(const result<postgres_table>& table) {
  if (!table) return table.error();
  std::vector<row> rows;
  for (int i = 0; i < table->size(); ++i)
    rows.push_back({table->bytes(i, 0), table->bytes(i, 1), table->number(i, 2), table->bytes(i, 3)});
  return rows;
}

/// Decodes a row of a result set that starts with the columns name, shard, due and bytes.
entry to_entry(const postgres_table& table, int index, std::string service, std::string key) {
  return {std::move(service),     std::move(key),
          table.bytes(index, 0),  static_cast<std::uint32_t>(table.number(index, 1)),
          table.number(index, 2), table.bytes(index, 3)};
}

result<entry_page> to_page(const result<postgres_table>& table, std::uint32_t limit) {
  if (!table) return table.error();
  page_builder page(limit);
  for (int i = 0; i < table->size(); ++i)
    page.add(to_entry(*table, i, table->bytes(i, 4), table->bytes(i, 5)));
  return page.take();
}

class postgres_database final : public database {
 public:
  explicit postgres_database(const store_location& location)
      : connection_(location), timeout_(location.options.request_timeout) {}

  result<void> open(if_missing on_missing) {
    // Look before creating anything, so that a user without the CREATE privilege can use an existing store.
    std::string query = "SELECT to_regclass('troupe_schema') IS NOT NULL, true";
    for (const auto& function : postgres_functions)
      query += std::string(" AND to_regproc('") + function.name + "') IS NOT NULL";
    const auto exists = connection_.read(query.c_str());
    if (!exists) return exists.error();
    bool is_complete = false;
    if (exists->number(0, 0) != 0) {
      if (auto status = check_version(); !status) return status;
      is_complete = exists->number(0, 1) != 0;
    } else if (on_missing == if_missing::fail) {
      return error{code::not_found,
                   "the PostgreSQL database does not contain Troupe's tables; check the database name"};
    }
    if (on_missing == if_missing::fail) return {};
    // Even if there is nothing to create, `write` rejects a server that is not durable.
    return execute(is_complete ? "SELECT" : postgres_setup().c_str());
  }

  result<void> check_version() override {
    const auto stored = connection_.read("SELECT max(version) FROM troupe_schema");
    if (!stored) return stored.error();
    return check_schema(static_cast<std::int64_t>(stored->number(0, 0)), "the PostgreSQL store");
  }

  batch_result<row> load(std::span<const row> queries, std::uint32_t max_bytes) override {
    column_arrays columns{text, bytea, bigint};
    for (const auto& query : queries) columns.add(query.service, query.key, query.version);
    auto parameters = columns.take();
    parameters.push_back(postgres_number(max_bytes));
    const auto table = connection_.read(postgres_load, parameters);
    if (!table) return table.error();
    std::vector<std::optional<row>> rows;
    for (int i = 0; const auto& query : queries) {
      auto& found = rows.emplace_back();
      const bool is_too_large = table->number(i, 2) != 0;
      if (!is_too_large)
        found = {query.service, query.key, table->number(i, 0), table->bytes(i, 1), table->number(i, 3)};
      ++i;
    }
    return rows;
  }

  batch_result<save_result> save(std::span<const row_update> updates) override {
    std::vector<std::optional<save_result>> outcomes(updates.size());
    if (const auto status = write(updates, outcomes, current_time() + timeout_); !status)
      return status.error();
    return outcomes;
  }

  batch_result<entry_page> read(std::span<const entry_query> queries, std::uint32_t max_bytes) override {
    column_arrays columns{text, bytea, bytea, bytea, bigint, bigint, bigint};
    for (const auto& [range, order, first_due, limit] : queries)
      columns.add(range.service, range.key, range.first, range.end, static_cast<std::uint64_t>(order),
                  first_due, limit);
    auto parameters = columns.take();
    parameters.insert(parameters.end(), {postgres_number(entry_page::max_bytes), postgres_number(max_bytes)});
    const auto table = connection_.read(postgres_read, parameters);
    if (!table) return table.error();
    constexpr int name_column = 0, due_column = 2, total_column = 4, place_column = 5, version_column = 6;
    std::vector<std::optional<entry_page>> pages;
    for (int i = 0; const auto& query : queries) {
      auto& response = pages.emplace_back();
      page_builder page(query.limit);
      for (; i < table->size() && table->number(i, place_column) == pages.size(); ++i)
        if (query.order == entry_order::count_by_name)
          page.set_count(table->number(i, due_column), std::string(table->bytes(i, name_column)));
        else if (!table->bytes(i, name_column).empty())
          page.add(to_entry(*table, i, query.range.service, query.range.key));
      if (table->number(i - 1, total_column) <= max_bytes)
        response = page.take(table->number(i - 1, version_column));
    }
    return pages;
  }

  result<std::vector<row>> scan(const scan_range& range) override {
    const auto& [service, after, limit] = range;
    if (!service.empty())
      return to_rows(read_page(postgres_list_service, {service, first_key(range), postgres_number(limit)}));
    return to_rows(read_page(postgres_list, {after.service, after.key, postgres_number(limit)}));
  }

  result<entry_page> scan_due(const due_query& query) override {
    const auto& after = query.after;
    const std::vector parameters{query.service,
                                 to_bitmap(query.shards),
                                 postgres_number(after.due),
                                 after.key,
                                 after.name,
                                 postgres_number(query.until),
                                 postgres_number(query.limit),
                                 std::string(1, query.includes_bytes ? '\1' : '\0'),
                                 postgres_number(entry_page::max_bytes)};
    return to_page(connection_.read(postgres_list_due, parameters), query.limit);
  }

  result<entry_page> scan_entries(const entry& after, std::uint32_t limit) override {
    const std::vector parameters{after.service, after.key, after.name, postgres_number(limit)};
    return to_page(read_page(postgres_list_entries, parameters), limit);
  }

  result<void> begin(transaction_kind kind) override {
    if (kind == transaction_kind::snapshot) return connection_.begin("BEGIN ISOLATION LEVEL REPEATABLE READ");
    if (auto status = connection_.begin("BEGIN ISOLATION LEVEL READ COMMITTED"); !status) return status;
    return execute("LOCK TABLE troupe_rows, troupe_entries IN EXCLUSIVE MODE");
  }
  result<void> delete_all() override {
    return execute("WITH deleted AS (DELETE FROM troupe_rows) DELETE FROM troupe_entries");
  }
  result<void> delete_service(const std::string& service) override {
    return execute(
        "WITH deleted AS (DELETE FROM troupe_rows WHERE service = $1) DELETE FROM troupe_entries WHERE "
        "service = $1",
        {service});
  }
  result<void> commit() override { return connection_.commit(); }

 private:
  result<void> execute(const char* statement, const std::vector<std::string>& parameters = {}) {
    const auto outcome = connection_.write(statement, parameters);
    return outcome ? result<void>() : outcome.error();
  }

  /// Executes `query`, and ends its result when the column `bytes` has filled a page.
  result<postgres_table> read_page(const std::string& query, const std::vector<std::string>& parameters) {
    const auto statement =
        "SELECT * FROM (SELECT *, sum(length(bytes)) OVER (ROWS UNBOUNDED PRECEDING) AS total FROM (" +
        query + ") AS listed) AS page WHERE total - length(bytes) < " + std::to_string(entry_page::max_bytes);
    return connection_.read(statement.c_str(), parameters);
  }

  /// Writes `updates` and sets their `outcomes`. If a lock blocks the whole statement, writes each half
  /// separately, until it has isolated the blocked updates or `deadline` has passed.
  result<void> write(std::span<const row_update> updates, std::span<std::optional<save_result>> outcomes,
                     time_point deadline) {
    const bool with_entries = std::ranges::any_of(updates, changes_entries);
    const auto unwritten = connection_.write(with_entries ? postgres_save_with_entries : postgres_save,
                                             save_parameters(updates, with_entries));
    if (unwritten) {
      std::ranges::fill(outcomes, save_result::ok);
      for (int i = 0; i < unwritten->size(); ++i) {
        const bool is_locked = unwritten->number(i, 1) != 0;
        outcomes[unwritten->number(i, 0) - 1] =
            is_locked ? std::nullopt : std::optional(save_result::conflict);
      }
      return {};
    }
    if (unwritten.error().code != code::aborted) return unwritten.error();
    if (updates.size() == 1 || current_time() >= deadline) return {};
    const auto half = updates.size() / 2;
    if (auto status = write(updates.first(half), outcomes.first(half), deadline); !status) return status;
    return write(updates.subspan(half), outcomes.subspan(half), deadline);
  }

  postgres_connection connection_;
  duration timeout_;
};

}  // namespace

result<std::unique_ptr<database>> open_postgres(const store_location& location, if_missing on_missing) {
  auto backend = std::make_unique<postgres_database>(location);
  if (const auto opened = backend->open(on_missing); !opened) return opened.error();
  return std::unique_ptr<database>(std::move(backend));
}

}  // namespace troupe::storage
