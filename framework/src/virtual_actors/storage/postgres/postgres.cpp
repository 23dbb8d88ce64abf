#include <set>
#include <type_traits>
#include <utility>

#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/storage/postgres/postgres_connection.hpp"

namespace troupe::storage {

namespace {

constexpr const char* postgres_tables = R"(
  SELECT pg_advisory_xact_lock(hashtext('troupe_schema'));
  CREATE TABLE IF NOT EXISTS troupe_rows (
    service text COLLATE "C", key bytea, version bigint NOT NULL, shard integer NOT NULL,
    due bigint NOT NULL, bytes bytea NOT NULL, PRIMARY KEY (service, key)) WITH (fillfactor = 80);
  CREATE INDEX IF NOT EXISTS troupe_rows_due ON troupe_rows (service, due, key) WHERE due > 0;
  CREATE TABLE IF NOT EXISTS troupe_schema AS SELECT 2 AS version)";
constexpr const char* postgres_load = R"(
  SELECT asked.service, asked.key, version, shard, due, CASE WHEN version <> known THEN bytes END
  FROM unnest($1::text[], $2::bytea[], $3::bigint[]) WITH ORDINALITY AS asked (service, key, known, place)
  LEFT JOIN LATERAL (SELECT * FROM troupe_rows WHERE service = asked.service AND key = asked.key LIMIT 1)
    AS kept ON true
  ORDER BY place)";
// Rows are locked in key order, so that concurrent batches do not deadlock.
constexpr const char* postgres_save = R"(
  WITH asked AS (
    SELECT * FROM unnest($1::text[], $2::bytea[], $3::bigint[], $4::bigint[], $5::bigint[], $6::bytea[], $7::bigint[])
      AS asked (service, key, version, shard, due, bytes, expected) ORDER BY 1, 2),
  matched AS (
    SELECT asked.* FROM asked, LATERAL (SELECT FROM troupe_rows
      WHERE service = asked.service AND key = asked.key AND version = asked.expected FOR UPDATE) AS kept),
  absent AS (
    SELECT * FROM asked WHERE expected = 0
      AND (SELECT version FROM troupe_rows WHERE service = asked.service AND key = asked.key) IS NULL),
  updated AS (
    UPDATE troupe_rows AS kept SET version = matched.version, shard = matched.shard, due = matched.due,
      bytes = matched.bytes
    FROM matched WHERE kept.service = matched.service AND kept.key = matched.key AND matched.version > 0),
  deleted AS (
    DELETE FROM troupe_rows AS kept USING matched
    WHERE kept.service = matched.service AND kept.key = matched.key AND matched.version = 0),
  inserted AS (
    INSERT INTO troupe_rows SELECT service, key, version, shard, due, bytes FROM absent WHERE version > 0
    ON CONFLICT DO NOTHING RETURNING service, key)
  SELECT service, key FROM matched UNION ALL SELECT * FROM inserted
  UNION ALL SELECT service, key FROM absent WHERE version = 0)";
constexpr const char* postgres_list_service = R"(
  SELECT * FROM troupe_rows WHERE service = $1 AND key >= $2 ORDER BY key LIMIT $3)";
constexpr const char* postgres_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > ($1::text, $2::bytea) ORDER BY service, key LIMIT $3)";
constexpr const char* postgres_list_due = R"(
  SELECT service, key, version, shard, due, NULL FROM troupe_rows
  WHERE service = $1 AND (due, key) > ($2::bigint, $3::bytea) AND due > 0 AND due <= $4
    AND substr($5::bytea, shard + 1, 1) = '1'
  ORDER BY due, key LIMIT $6)";

using element = postgres_array::element_type;

template <class Value>
std::string column(std::span<const row> rows, Value row::*member, element type = element::bigint) {
  postgres_array array(type, rows.size());
  for (const auto& source : rows)
    if constexpr (std::is_integral_v<Value>)
      array.add(postgres_number(source.*member));
    else
      array.add(source.*member);
  return array.take();
}

std::vector<std::string> keys_and_versions(std::span<const row> rows) {
  return {column(rows, &row::service, element::text), column(rows, &row::key, element::bytea),
          column(rows, &row::version)};
}

result<std::vector<row>> to_rows(const result<postgres_table>& table) {
  if (!table) return table.error();
  std::vector<row> rows;
  for (int i = 0; i < table->size(); ++i)
    rows.push_back({table->bytes(i, 0), table->bytes(i, 1), table->number(i, 2),
                    static_cast<std::uint32_t>(table->number(i, 3)), table->number(i, 4),
                    table->bytes(i, 5)});
  return rows;
}

class postgres_database final : public database {
 public:
  explicit postgres_database(std::string uri) : connection_(std::move(uri)) {}

  result<void> open(if_missing on_missing) {
    // Check before creating the tables, so that a user without the CREATE privilege can use existing ones.
    const auto exists = connection_.run("SELECT to_regclass('troupe_schema') IS NOT NULL");
    if (!exists) return exists.error();
    if (exists->number(0, 0) == 0) {
      if (on_missing == if_missing::fail)
        return error{code::not_found,
                     "the PostgreSQL database does not contain Troupe's tables; check the database name"};
      if (auto status = connection_.run_script(postgres_tables); !status) return status;
    }
    const auto version = connection_.run("SELECT max(version) FROM troupe_schema");
    if (!version) return version.error();
    if (on_missing == if_missing::create && version->number(0, 0) == 1)
      return connection_.run_script("UPDATE troupe_schema SET version = 2 WHERE version = 1");
    return check_schema(static_cast<std::int64_t>(version->number(0, 0)), "the PostgreSQL store");
  }

  result<std::vector<row>> load(std::span<const row> queries) override {
    return to_rows(connection_.run(postgres_load, keys_and_versions(queries)));
  }

  result<std::vector<save_result>> save(std::span<const row_update> updates) override {
    std::vector<row> new_rows;
    postgres_array expected(element::bigint, updates.size());
    for (const auto& update : updates) {
      new_rows.push_back(update.new_row);
      expected.add(postgres_number(update.expected_version));
    }
    auto columns = keys_and_versions(new_rows);
    columns.push_back(column(new_rows, &row::shard));
    columns.push_back(column(new_rows, &row::due));
    columns.push_back(column(new_rows, &row::bytes, element::bytea));
    columns.push_back(expected.take());
    const auto saved_keys = connection_.run(postgres_save, columns);
    if (!saved_keys) return saved_keys.error();
    std::vector<save_result> outcomes(new_rows.size(), save_result::ok);
    if (static_cast<std::size_t>(saved_keys->size()) == new_rows.size()) return outcomes;
    std::set<std::pair<std::string, std::string>> written;
    for (int i = 0; i < saved_keys->size(); ++i)
      written.emplace(saved_keys->bytes(i, 0), saved_keys->bytes(i, 1));
    for (std::size_t i = 0; i < new_rows.size(); ++i)
      if (!written.contains({new_rows[i].service, new_rows[i].key})) outcomes[i] = save_result::conflict;
    return outcomes;
  }

  result<std::vector<row>> scan(const scan_range& range) override {
    const auto& [due, service, after, limit] = range;
    if (!due && !service.empty())
      return to_rows(
          connection_.run(postgres_list_service, {service, first_key(range), postgres_number(limit)}));
    if (!due)
      return to_rows(connection_.run(postgres_list, {after.service, after.key, postgres_number(limit)}));
    return to_rows(connection_.run(
        postgres_list_due, {due->service, postgres_number(after.due), after.key, postgres_number(due->until),
                            due->shards, postgres_number(limit)}));
  }

 private:
  postgres_connection connection_;
};

}  // namespace

result<std::unique_ptr<database>> open_postgres(std::string uri, if_missing on_missing) {
  auto backend = std::make_unique<postgres_database>(std::move(uri));
  if (const auto opened = backend->open(on_missing); !opened) return opened.error();
  return std::unique_ptr<database>(std::move(backend));
}

}  // namespace troupe::storage
