#include <type_traits>
#include <utility>

#include "virtual_actors/storage/backends.hpp"
#include "virtual_actors/storage/postgres/postgres_connection.hpp"

namespace troupe::storage {

namespace {

// Creates the tables and the function that saves a batch.
//
// The server caches the plan of a function's statement, so saves need neither planning nor a prepared
// statement. The planner settings keep a plan that was made for a small table fast when the table grows. They
// apply only while the function runs. A release that changes the function must also rename it.
//
// The function returns the updates that it did not write, and whether their expected version was current. Its
// first statement only replaces rows, which is all that most batches need, and gives up if it meets a lock.
// The second statement handles the rest and skips locked rows. An insertion cannot skip an uncommitted row
// with the same key, so in that case `lock_timeout` fails the function.
constexpr const char* postgres_setup = R"(DO $setup$ BEGIN
  PERFORM pg_advisory_xact_lock(hashtext('troupe_schema'));
  IF to_regclass('troupe_schema') IS NULL THEN
    CREATE TABLE IF NOT EXISTS troupe_rows (
      service text COLLATE "C", key bytea, version bigint NOT NULL, shard integer NOT NULL,
      due bigint NOT NULL, bytes bytea NOT NULL, PRIMARY KEY (service, key)) WITH (fillfactor = 80);
    CREATE INDEX IF NOT EXISTS troupe_rows_due ON troupe_rows (service, due, key) WHERE due > 0;
    CREATE TABLE IF NOT EXISTS troupe_schema AS SELECT 1 AS version;
  END IF;
  CREATE OR REPLACE FUNCTION troupe_save(text[], bytea[], bigint[], bigint[], bigint[], bytea[], bigint[])
  RETURNS TABLE (unwritten_place bigint, was_current boolean) LANGUAGE plpgsql
  SET plan_cache_mode = force_generic_plan SET enable_seqscan = off SET enable_bitmapscan = off SET jit = off
  SET lock_timeout = '5ms'
  AS $save$ DECLARE replaced bigint[]; BEGIN
    BEGIN
      WITH updated AS (
        UPDATE troupe_rows AS kept
        SET version = asked.version, shard = asked.shard, due = asked.due, bytes = asked.bytes
        FROM unnest($1, $2, $3, $4, $5, $6, $7)
            WITH ORDINALITY AS asked (service, key, version, shard, due, bytes, expected, place),
          LATERAL (SELECT ctid AS address FROM troupe_rows
                   WHERE service = asked.service AND key = asked.key LIMIT 1) AS located
        WHERE kept.ctid = address AND kept.version = expected AND expected > 0 AND asked.version > 0
        RETURNING place)
      SELECT array_agg(place) INTO replaced FROM updated;
    EXCEPTION WHEN lock_not_available THEN replaced := NULL;
    END;
    IF cardinality(replaced) = cardinality($1) THEN RETURN; END IF;
    RETURN QUERY WITH asked AS (
      SELECT * FROM unnest($1, $2, $3, $4, $5, $6, $7)
        WITH ORDINALITY AS asked (service, key, version, shard, due, bytes, expected, place)
      WHERE place NOT IN (SELECT unnest(replaced))),
    matched AS (
      SELECT asked.*, address FROM asked, LATERAL (
        SELECT ctid AS address FROM troupe_rows
        WHERE service = asked.service AND key = asked.key AND version = asked.expected
        FOR UPDATE SKIP LOCKED) AS kept
      WHERE expected > 0),
    updated AS (
      UPDATE troupe_rows AS kept
      SET version = matched.version, shard = matched.shard, due = matched.due, bytes = matched.bytes
      FROM matched WHERE kept.ctid = address AND matched.version > 0 RETURNING place),
    deleted AS (
      DELETE FROM troupe_rows AS kept USING matched
      WHERE kept.ctid = address AND matched.version = 0 RETURNING place),
    inserted AS (
      INSERT INTO troupe_rows SELECT service, key, version, shard, due, bytes FROM asked
      WHERE expected = 0 AND version > 0
        AND (SELECT version FROM troupe_rows WHERE service = asked.service AND key = asked.key) IS NULL
      ORDER BY 1, 2 ON CONFLICT DO NOTHING RETURNING service, key)
    SELECT place, expected = coalesce(
      (SELECT version FROM troupe_rows WHERE service = asked.service AND key = asked.key), 0)
    FROM asked
    WHERE place NOT IN (SELECT place FROM updated UNION ALL SELECT place FROM deleted)
      AND (service, key) NOT IN (SELECT service, key FROM inserted);
  END $save$;
END $setup$)";
constexpr const char* postgres_save = "SELECT * FROM troupe_save($1, $2, $3, $4, $5, $6, $7)";

// A commit becomes visible without being replicated if its wait for the synchronous standby is cancelled, or
// if the primary restarts. A failover would undo it. So if a load finds anything that its caller has not seen
// before, it writes one empty message to the write-ahead log. Its own commit then waits until the standby has
// that message, and therefore all earlier commits.
constexpr const char* postgres_load = R"(
  SELECT asked.service, asked.key, version, shard, due, CASE WHEN version <> known THEN bytes END,
    CASE WHEN version IS DISTINCT FROM known THEN (
      SELECT pg_logical_emit_message(true, 'troupe', ''::text)
      WHERE current_setting('synchronous_standby_names') <> ''
        AND current_setting('synchronous_commit') NOT IN ('off', 'local')
        AND current_setting('transaction_read_only') = 'off') END
  FROM unnest($1::text[], $2::bytea[], $3::bigint[]) WITH ORDINALITY AS asked (service, key, known, place)
  LEFT JOIN LATERAL (SELECT * FROM troupe_rows WHERE service = asked.service AND key = asked.key LIMIT 1)
    AS kept ON true
  ORDER BY place)";
constexpr const char* postgres_list = R"(
  SELECT * FROM troupe_rows WHERE (service, key) > ($1::text, $2::bytea) ORDER BY service, key LIMIT $3)";
constexpr const char* postgres_list_service = R"(
  SELECT * FROM troupe_rows WHERE service = $1 AND key >= $2 ORDER BY key LIMIT $3)";
constexpr const char* postgres_list_due = R"(
  SELECT service, key, version, shard, due, NULL FROM troupe_rows
  WHERE service = $1 AND (due, key) > ($2::bigint, $3::bytea) AND due > 0 AND due <= $4
    AND substr($5::bytea, shard + 1, 1) = '1'
  ORDER BY due, key LIMIT $6)";

using element = postgres_array::element_type;

const row& row_of(const row& query) { return query; }
const row& row_of(const row_update& update) { return update.new_row; }

template <class Request, class Value>
std::string column(std::span<const Request> requests, Value row::*member, element type = element::bigint) {
  postgres_array array(type, requests.size());
  for (const auto& request : requests)
    if constexpr (std::is_integral_v<Value>)
      array.add(postgres_number(row_of(request).*member));
    else
      array.add(row_of(request).*member);
  return array.take();
}

template <class Request>
std::vector<std::string> keys_and_versions(std::span<const Request> requests) {
  return {column(requests, &row::service, element::text), column(requests, &row::key, element::bytea),
          column(requests, &row::version)};
}

std::vector<std::string> save_parameters(std::span<const row_update> updates) {
  auto columns = keys_and_versions(updates);
  columns.push_back(column(updates, &row::shard));
  columns.push_back(column(updates, &row::due));
  columns.push_back(column(updates, &row::bytes, element::bytea));
  postgres_array expected(element::bigint, updates.size());
  for (const auto& update : updates) expected.add(postgres_number(update.expected_version));
  columns.push_back(expected.take());
  return columns;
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
  explicit postgres_database(const store_location& location)
      : connection_(location), timeout_(location.options.request_timeout) {}

  result<void> open(if_missing on_missing) {
    // Look before creating anything, so that a user without the CREATE privilege can use an existing store.
    const auto exists = connection_.read(
        "SELECT to_regclass('troupe_schema') IS NOT NULL, to_regproc('troupe_save') IS NOT NULL");
    if (!exists) return exists.error();
    bool is_complete = false;
    if (exists->number(0, 0) != 0) {
      const auto stored = connection_.read("SELECT max(version) FROM troupe_schema");
      if (!stored) return stored.error();
      const auto version = static_cast<std::int64_t>(stored->number(0, 0));
      if (auto status = check_schema(version, "the PostgreSQL store"); !status) return status;
      is_complete = exists->number(0, 1) != 0;
    } else if (on_missing == if_missing::fail) {
      return error{code::not_found,
                   "the PostgreSQL database does not contain Troupe's tables; check the database name"};
    }
    if (on_missing == if_missing::fail) return {};
    // Even if there is nothing to create, `write` rejects a server that is not durable.
    const auto outcome = connection_.write(is_complete ? "SELECT" : postgres_setup);
    return outcome ? result<void>() : outcome.error();
  }

  result<std::vector<row>> load(std::span<const row> queries) override {
    return to_rows(connection_.read(postgres_load, keys_and_versions(queries)));
  }

  result<std::vector<write_outcome>> save(std::span<const row_update> updates) override {
    std::vector<write_outcome> outcomes(updates.size(), write_outcome::locked);
    if (const auto status = write(updates, outcomes, current_time() + timeout_); !status)
      return status.error();
    return outcomes;
  }

  result<std::vector<row>> scan(const scan_range& range) override {
    const auto& [due, service, after, limit] = range;
    if (due)
      return to_rows(connection_.read(postgres_list_due,
                                      {due->service, postgres_number(after.due), after.key,
                                       postgres_number(due->until), due->shards, postgres_number(limit)}));
    if (!service.empty())
      return to_rows(
          connection_.read(postgres_list_service, {service, first_key(range), postgres_number(limit)}));
    return to_rows(connection_.read(postgres_list, {after.service, after.key, postgres_number(limit)}));
  }

  result<void> begin(transaction_kind kind) override {
    if (kind == transaction_kind::snapshot) return connection_.begin("BEGIN ISOLATION LEVEL REPEATABLE READ");
    if (auto status = connection_.begin("BEGIN ISOLATION LEVEL READ COMMITTED"); !status) return status;
    return execute("LOCK TABLE troupe_rows IN EXCLUSIVE MODE");
  }
  result<void> delete_all() override { return execute("DELETE FROM troupe_rows"); }
  result<void> commit() override { return connection_.commit(); }

 private:
  result<void> execute(const char* statement) {
    const auto outcome = connection_.write(statement);
    return outcome ? result<void>() : outcome.error();
  }

  /// Writes `updates` and sets their `outcomes`. If a lock blocks the whole statement, writes each half
  /// separately, until it has isolated the blocked updates or `deadline` has passed.
  result<void> write(std::span<const row_update> updates, std::span<write_outcome> outcomes,
                     time_point deadline) {
    const auto unwritten = connection_.write(postgres_save, save_parameters(updates));
    if (unwritten) return read_outcomes(*unwritten, updates, outcomes);
    if (unwritten.error().code != code::aborted) return unwritten.error();
    if (updates.size() == 1 || current_time() >= deadline) return {};
    const auto half = updates.size() / 2;
    if (auto status = write(updates.first(half), outcomes.first(half), deadline); !status) return status;
    return write(updates.subspan(half), outcomes.subspan(half), deadline);
  }

  result<void> read_outcomes(const postgres_table& unwritten, std::span<const row_update> updates,
                             std::span<write_outcome> outcomes) {
    for (auto& outcome : outcomes) outcome = write_outcome::ok;
    std::vector<row> absent_rows;
    for (int i = 0; i < unwritten.size(); ++i) {
      const auto index = unwritten.number(i, 0) - 1;
      const auto& update = updates[index];
      if (unwritten.number(i, 1) == 0)
        outcomes[index] = write_outcome::conflict;
      else if (update.expected_version == 0 && update.new_row.version == 0)
        absent_rows.push_back({update.new_row.service, update.new_row.key});
      else
        outcomes[index] = write_outcome::locked;
    }
    if (absent_rows.empty()) return {};
    // Deleting a row that does not exist writes nothing, but an earlier deletion may not be replicated yet. A
    // load waits for that.
    const auto loaded = load(absent_rows);
    return loaded ? result<void>() : loaded.error();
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
