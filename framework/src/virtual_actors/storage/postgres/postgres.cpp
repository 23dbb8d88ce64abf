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
  CREATE TABLE IF NOT EXISTS troupe_schema AS SELECT 1 AS version)";
constexpr const char* postgres_load = R"(
  SELECT asked.service, asked.key, version, shard, due, CASE WHEN version <> known THEN bytes END
  FROM unnest($1::text[], $2::bytea[], $3::bigint[]) WITH ORDINALITY AS asked (service, key, known, place)
  LEFT JOIN LATERAL (SELECT * FROM troupe_rows WHERE service = asked.service AND key = asked.key LIMIT 1)
    AS kept ON true
  ORDER BY place)";
// In the order of their keys, so that no two batches wait for each other.
constexpr const char* postgres_save = R"(
  INSERT INTO troupe_rows AS kept
  SELECT * FROM unnest($1::text[], $2::bytea[], $3::bigint[], $4::bigint[], $5::bigint[], $6::bytea[])
  ORDER BY 1, 2
  ON CONFLICT (service, key) DO UPDATE SET version = excluded.version, due = excluded.due, bytes = excluded.bytes
  WHERE kept.version = excluded.version - 1
  RETURNING service, key)";
constexpr const char* postgres_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > ($1::text, $2::bytea) ORDER BY service, key LIMIT $3)";
constexpr const char* postgres_list_due = R"(
  SELECT service, key, version, shard, due, NULL FROM troupe_rows
  WHERE service = $1 AND (due, key) > ($2::bigint, $3::bytea) AND due > 0 AND due <= $4
    AND substr($5::bytea, shard + 1, 1) = '1'
  ORDER BY due, key LIMIT $6)";

using element = postgres_array::of;

template <class Value>
std::string column(std::span<const row> of, Value row::*member, element type = element::bigint) {
  postgres_array all(type, of.size());
  for (const auto& each : of)
    if constexpr (std::is_integral_v<Value>)
      all.add(postgres_number(each.*member));
    else
      all.add(each.*member);
  return all.take();
}

std::vector<std::string> keys_and_versions(std::span<const row> of) {
  return {column(of, &row::service, element::text), column(of, &row::key, element::bytea),
          column(of, &row::version)};
}

result<std::vector<row>> rows_of(const result<postgres_table>& given) {
  if (!given) return given.error();
  std::vector<row> all;
  for (int i = 0; i < given->size(); ++i)
    all.push_back({given->bytes(i, 0), given->bytes(i, 1), given->number(i, 2),
                   static_cast<std::uint32_t>(given->number(i, 3)), given->number(i, 4), given->bytes(i, 5)});
  return all;
}

class postgres_database final : public database {
 public:
  explicit postgres_database(std::string uri) : server_(std::move(uri)) {}

  result<void> open(if_missing then) {
    // Asked first: a user that may not make tables may use them.
    const auto there = server_.run("SELECT to_regclass('troupe_schema') IS NOT NULL");
    if (!there) return there.error();
    if (there->number(0, 0) == 0) {
      if (then == if_missing::fail) return error{code::not_found, "that database has no tables of Troupe's"};
      if (auto made = server_.run_script(postgres_tables); !made) return made;
    }
    const auto version = server_.run("SELECT max(version) FROM troupe_schema");
    if (!version) return version.error();
    return check_schema(static_cast<std::int64_t>(version->number(0, 0)), "the store in PostgreSQL");
  }

  result<std::vector<row>> load(std::span<const row> known) override {
    return rows_of(server_.run(postgres_load, keys_and_versions(known)));
  }

  result<std::vector<save_result>> save(std::span<const row> next) override {
    auto columns = keys_and_versions(next);
    columns.push_back(column(next, &row::shard));
    columns.push_back(column(next, &row::due));
    columns.push_back(column(next, &row::bytes, element::bytea));
    const auto given = server_.run(postgres_save, columns);
    if (!given) return given.error();
    std::vector<save_result> outcomes(next.size(), save_result::ok);
    if (static_cast<std::size_t>(given->size()) == next.size()) return outcomes;
    std::set<std::pair<std::string, std::string>> written;
    for (int i = 0; i < given->size(); ++i) written.emplace(given->bytes(i, 0), given->bytes(i, 1));
    for (std::size_t i = 0; i < next.size(); ++i)
      if (!written.contains({next[i].service, next[i].key})) outcomes[i] = save_result::conflict;
    return outcomes;
  }

  result<std::vector<row>> scan(const scan_range& which) override {
    const auto& [due, after, most] = which;
    if (!due) return rows_of(server_.run(postgres_list, {after.service, after.key, postgres_number(most)}));
    return rows_of(
        server_.run(postgres_list_due, {due->service, postgres_number(after.due), after.key,
                                        postgres_number(due->until), due->shards, postgres_number(most)}));
  }

 private:
  postgres_connection server_;
};

}  // namespace

result<std::unique_ptr<database>> open_postgres(std::string uri, if_missing then) {
  auto made = std::make_unique<postgres_database>(std::move(uri));
  if (const auto opened = made->open(then); !opened) return opened.error();
  return std::unique_ptr<database>(std::move(made));
}

}  // namespace troupe::storage
