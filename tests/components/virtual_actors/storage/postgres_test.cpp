// Tests the PostgreSQL store against real servers during switchovers, outages and other operations.
#include <thread>

#include <libpq-fe.h>
#include <signal.h>

#include <troupe/time.hpp>

#include "store_calls.hpp"
#include "support/skip.hpp"
#include "virtual_actors/storage/backends.hpp"

namespace {

using namespace troupe;
using namespace troupe::test::store_calls;
using test::postgres_fixture;

template <class Condition>
void wait_until(Condition condition) {
  for (int attempts = 0; !condition(); ++attempts) {
    if (attempts == 3000) FAIL("the condition did not hold within 30 s");
    std::this_thread::sleep_for(10ms);
  }
}

/// The connection of another program, such as an operator's psql.
class sql_session {
 public:
  explicit sql_session(const std::string& uri) : uri_(uri), connection_(PQconnectdb(uri.c_str()), PQfinish) {}

  /// Returns the first field of the last statement's result.
  std::string query(const std::string& sql) const {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> table(PQexec(connection_.get(), sql.c_str()),
                                                               PQclear);
    REQUIRE(std::string(PQerrorMessage(connection_.get())) == "");
    return PQntuples(table.get()) > 0 ? PQgetvalue(table.get(), 0, 0) : "";
  }

  /// Changes a setting of the running server. All of its processes have been signalled when this returns.
  void configure(const std::string& name, const std::string& value) const {
    query("ALTER SYSTEM SET " + name + " = '" + value + "'");
    query("SELECT pg_reload_conf()");
    // The server signals its processes one by one, so this session may see the value before the others do.
    // It accepts a new connection only after it has signalled them all.
    wait_until([&] { return sql_session(uri_).query("SHOW " + name) == value; });
  }

  /// Returns the process IDs of the stores' connections.
  std::string store_processes() const {
    return query(
        "SELECT array_agg(pid ORDER BY pid) FROM pg_stat_activity WHERE application_name = 'troupe'");
  }

 private:
  std::string uri_;
  std::unique_ptr<PGconn, void (*)(PGconn*)> connection_;
};

/// A primary with a synchronous standby.
struct replicated_pair {
  replicated_pair() {
    primary.execute("ALTER SYSTEM SET synchronous_standby_names = '*'");
    primary.stop();  // A restart applies the setting before any commit, which a reload does not.
    primary.start();
    standby.emplace(&primary);
  }
  std::string uri() const { return primary.uri() + "," + standby->host(); }

  postgres_fixture primary;
  std::optional<postgres_fixture> standby;
};

/// PgBouncer in transaction mode, with one server connection that all clients share.
class pgbouncer_fixture {
 public:
  static constexpr const char* program = "/usr/sbin/pgbouncer";

  explicit pgbouncer_fixture(const postgres_fixture& server) : uri_(server.uri() + "&port=6432") {
    std::ofstream(server.host() + "/pool.ini")
        << "[databases]\npostgres = user=troupe host=" << server.host()
        << "\n[pgbouncer]\npool_mode = transaction\ndefault_pool_size = 1\nauth_type = any\n"
        << "logfile = pool.log\npidfile = pool.pid\nunix_socket_dir = " << server.host() << "\n";
    std::filesystem::permissions(server.host() + "/pool.ini", std::filesystem::perms::others_read,
                                 std::filesystem::perm_options::add);
    server.run(std::string(program) + " -d pool.ini");
    wait_until([&] { return static_cast<bool>(std::ifstream(server.host() + "/pool.pid") >> process_); });
    wait_until([&] { return PQping(uri_.c_str()) == PQPING_OK; });
  }
  pgbouncer_fixture(const pgbouncer_fixture&) = delete;
  ~pgbouncer_fixture() { ::kill(process_, SIGKILL); }

  const std::string& uri() const { return uri_; }

 private:
  std::string uri_;
  pid_t process_ = 0;
};

/// Repeats a save that may exceed a short `request_timeout` on a loaded machine.
void save_eventually(store& backend, const row& next) {
  wait_until([&] { return static_cast<bool>(start_save(backend, next).get()); });
}

}  // namespace

TEST_CASE("every PostgreSQL connection follows a switchover while the old primary keeps running" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const replicated_pair servers;
  const auto backend = value_or_fail(open(servers.uri()));
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  sql_session(servers.primary.uri()).configure("default_transaction_read_only", "on");
  CHECK(fails_with(try_load(*backend, {"s", "ann", 1}), "read-only"));
  servers.standby->promote();
  sql_session(servers.standby->uri()).configure("synchronous_standby_names", "");
  for (std::uint64_t version = 2; version < 20; ++version) {
    CHECK(save(*backend, {"s", "ann", version}) == save_result::ok);
    CHECK(load(*backend, {"s", "ann", version - 1}).version == version);
  }
}

TEST_CASE("each new connection reads the password file, and a failed login is not reported as an outage" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  server.execute("CREATE USER ann SUPERUSER PASSWORD 'one'");
  std::ofstream(server.host() + "/data/pg_hba.conf") << "local all ann scram-sha-256\nlocal all all trust\n";
  const auto restart = [&] { server.stop(), server.start(); };
  restart();
  const auto path = server.host() + "/password";
  const auto write_password = [&](const char* text) {
    std::ofstream(path) << text;
    std::filesystem::permissions(path, std::filesystem::perms(0600));
  };
  // The first host is down, as after a failover.
  const auto uri =
      "postgresql:///postgres?user=ann&host=/missing," + server.host() + "&password_file=" + path;
  CHECK(fails_with(open(uri), "No such file or directory", code::permission_denied));
  write_password("");
  CHECK(fails_with(open(uri), "is empty", code::permission_denied));
  write_password("one\n");
  const auto backend = value_or_fail(open(uri));

  server.execute("ALTER USER ann PASSWORD 'two'");
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  restart();
  CHECK(fails_with(try_load(*backend, {"s", "ann"}), "write the current password to '" + path,
                   code::permission_denied));
  write_password("two");
  CHECK(load(*backend, {"s", "ann"}).version == 1);
}

TEST_CASE("without its synchronous standby, the store acknowledges nothing new and opens no connections" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const replicated_pair servers;
  const auto patient = value_or_fail(open(servers.uri() + "&application_name=patient"));
  for (const auto* key : {"ann", "bob", "cy"}) CHECK(save(*patient, {"s", key, 1}) == save_result::ok);
  std::shared_ptr<store> backend;
  wait_until([&] {
    const auto opened = open(servers.uri() + "&request_timeout=200ms&options=-cclient_min_messages%3Derror");
    return opened && (backend = *opened);
  });
  const sql_session operator_session(servers.primary.uri());
  const auto processes = operator_session.store_processes();
  servers.standby->stop();

  CHECK(fails_with(start_save(*backend, {"s", "ann", 2}).get(), "synchronous standby"));
  CHECK(!start_operation(*backend, &store::save, {{"s", "bob", 0}, 1, {}, {{"s", "cy", "m", 0, 7}}}).get());
  // Both commits are now visible on the primary, but a failover would undo them.
  CHECK(operator_session.query("SELECT string_agg(version::text, ' ' ORDER BY key) FROM troupe_rows") ==
        "2 1");
  CHECK(fails_with(try_load(*backend, {"s", "ann", 1}), "synchronous standby"));
  CHECK(!try_load(*backend, {"s", "bob"}));
  CHECK(!start_operation(*backend, &store::save, {{"s", "bob", 0}, 0}).get());
  CHECK(load(*patient, {"s", "cy", 1}).version == 1);  // confirming a known version needs no standby
  const entry_range inbox{"s", "cy", "a", "z"};
  CHECK(fails_with(start_operation(*backend, &store::read, {inbox, entry_order::by_due}).get(), "standby"));
  CHECK(names_of(read_page(*patient, {inbox})) == "m");

  std::vector<std::future<result<save_result>>> saves;
  for (int i = 0; i < 100; ++i) saves.push_back(start_save(*backend, {"s", std::to_string(i), 1}));
  for (auto& pending : saves) CHECK(!pending.get());
  CHECK(operator_session.store_processes() == processes);

  servers.standby->start();
  wait_until([&] { return static_cast<bool>(try_load(*backend, {"s", "ann"})); });
  servers.primary.crash();
  servers.standby->promote();
  sql_session(servers.standby->uri()).configure("synchronous_standby_names", "");
  CHECK(load(*patient, {"s", "ann"}).version == 2);
}

TEST_CASE("the store works through PgBouncer in transaction mode and leaves nothing in the session" *
          doctest::test_suite("pgbouncer")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  SKIP_UNLESS(std::filesystem::exists(pgbouncer_fixture::program), "PgBouncer");
  const postgres_fixture server;
  server.execute("ALTER ROLE troupe SET synchronous_commit = off");
  const pgbouncer_fixture pooler(server);
  const sql_session neighbor(pooler.uri() + "&application_name=neighbor");
  const std::string settings =
      "SELECT string_agg(name || '=' || setting, ' ' ORDER BY name) FROM pg_settings WHERE source = "
      "'session'";
  const auto settings_before = neighbor.query(settings);  // PgBouncer itself sets some
  const auto backend = value_or_fail(open(pooler.uri()));
  for (std::uint64_t version = 1; version <= 10; ++version) {
    CHECK(save(*backend, {"s", "ann", version}) == save_result::ok);
    CHECK(load(*backend, {"s", "ann"}).version == version);
  }
  // A failed transaction must return the only server connection to the pool.
  neighbor.query("ALTER TABLE troupe_rows ADD CHECK (version < 11)");
  CHECK(fails_with(start_save(*backend, {"s", "ann", 11}).get(), "SQLSTATE 23514"));
  CHECK(neighbor.query(settings) == settings_before);
  CHECK(neighbor.query("SELECT count(*) FROM pg_prepared_statements") == "0");

  // A commit that waits for a missing standby is cancelled through the pooler.
  const auto server_process = neighbor.query("SELECT pg_backend_pid()");
  const auto impatient = value_or_fail(open(pooler.uri() + "&request_timeout=500ms"));
  sql_session(server.uri()).configure("synchronous_standby_names", "missing");
  result<save_result> outcome = save_result::ok;
  for (int i = 0; outcome; ++i) outcome = start_save(*impatient, {"s", std::to_string(i), 1}).get();
  CHECK(fails_with(outcome, "synchronous standby"));
  CHECK(neighbor.query("SELECT pg_backend_pid()") == server_process);
}

TEST_CASE("a locked PostgreSQL row delays only the saves of its own key" * doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  const auto backend = value_or_fail(open(server.uri() + "&request_timeout=60s&pool_size=2"));
  const auto impatient = value_or_fail(open(server.uri() + "&request_timeout=300ms"));
  for (const auto* key : {"locked", "changed"}) CHECK(save(*backend, {"s", key, 1}) == save_result::ok);
  const sql_session holder(server.uri());
  holder.query(
      "BEGIN; SELECT FROM troupe_rows FOR UPDATE; UPDATE troupe_rows SET version = 7 WHERE key = 'changed';"
      "INSERT INTO troupe_rows VALUES ('s', 'inserted', 1, '')");
  auto locked = start_save(*backend, {"s", "locked", 2}), changed = start_save(*backend, {"s", "changed", 2});
  auto inserted = start_save(*backend, {"s", "inserted", 1});
  for (std::uint64_t version = 1; version <= 5; ++version) {
    std::vector<std::future<result<save_result>>> others;
    for (int i = 0; i < 20; ++i) others.push_back(start_save(*backend, {"s", std::to_string(i), version}));
    for (auto& other : others) CHECK(value_or_fail(other.get()) == save_result::ok);
  }
  CHECK(load(*backend, {"s", "locked"}).version == 1);
  CHECK(fails_with(start_save(*impatient, {"s", "locked", 2}).get(), "has locked the row"));
  CHECK(locked.wait_for(0s) == std::future_status::timeout);
  holder.query("COMMIT");
  CHECK(value_or_fail(locked.get()) == save_result::ok);
  CHECK(value_or_fail(changed.get()) == save_result::conflict);
  CHECK(value_or_fail(inserted.get()) == save_result::conflict);

  holder.query("BEGIN; LOCK TABLE troupe_rows");
  CHECK(fails_with(try_load(*impatient, {"s", "locked"}), "cancelled after 300 ms"));
  CHECK(fails_with(start_save(*impatient, {"s", "locked", 3}).get(), "has locked the row or its table"));
  holder.query("COMMIT");
  save_eventually(*impatient, {"s", "locked", 3});
}

TEST_CASE("a node starts without PostgreSQL, unless it sees a wrong setting" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  CHECK(fails_with(open_lazily(server.uri() + "&user=stranger"), "does not exist", code::not_found));
  server.execute("CREATE ROLE guest LOGIN; REVOKE CREATE ON SCHEMA public FROM PUBLIC");
  CHECK(
      fails_with(open_lazily(server.uri() + "&user=guest"), "permission denied", code::failed_precondition));
  server.stop();
  CHECK(fails_with(open(server.uri()), "cannot connect"));
  const auto backend = value_or_fail(open_lazily(server.uri()));
  const auto misconfigured = value_or_fail(open_lazily(server.uri() + "&user=stranger"));
  CHECK(fails_with(try_load(*backend, {"s", "ann"}), "cannot connect"));
  server.start();
  wait_until([&] { return try_load(*backend, {"s", "ann"}); });
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  wait_until(
      [&] { return try_load(*misconfigured, {}).error().message.find("the role") != std::string::npos; });
}

TEST_CASE("a PostgreSQL server that does not respond blocks neither a start nor a shutdown" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  auto connected = value_or_fail(open(server.uri() + "&request_timeout=1h"));
  pid_t listener = 0;
  REQUIRE((std::ifstream(server.host() + "/data/postmaster.pid") >> listener).good());
  server.execute("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'troupe'");
  ::kill(listener, SIGSTOP);
  const auto started = current_time();
  for (int i = 0; i < 20; ++i) connected->scan({}, [](const auto&) {});
  if (const auto lazy = open_lazily(server.uri() + "&connect_timeout=60"))
    CHECK(fails_with(try_load(**lazy, {"s", "ann"}), "has not responded"));
  else
    FAIL_CHECK(lazy.error().describe());
  connected.reset();
  CHECK(current_time() - started < 15s);
  ::kill(listener, SIGCONT);
}

TEST_CASE("PostgreSQL commits are durable whatever the server's defaults, unless durability is relaxed" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  CHECK(open(server.uri()));
  const sql_session operator_session(server.uri());
  // The trigger runs during the commit, and records the setting that applies to it.
  operator_session.query(
      "CREATE TABLE seen AS SELECT ''::text AS setting;"
      "CREATE FUNCTION record_setting() RETURNS trigger LANGUAGE plpgsql AS"
      "  $$ BEGIN UPDATE seen SET setting = current_setting('synchronous_commit'); RETURN NULL; END $$;"
      "CREATE CONSTRAINT TRIGGER recorder AFTER INSERT ON troupe_rows INITIALLY DEFERRED"
      "  FOR EACH ROW EXECUTE FUNCTION record_setting()");
  const auto commit_setting = [&](const std::string& server_default) {
    const auto backend =
        value_or_fail(open(server.uri() + "&options=-csynchronous_commit%3D" + server_default));
    CHECK(save(*backend, {"s", server_default, 1}) == save_result::ok);
    return operator_session.query("SELECT setting FROM seen");
  };
  CHECK(commit_setting("off") == "on");
  CHECK(commit_setting("remote_apply") == "remote_apply");
  CHECK(commit_setting("on&durability=relaxed") == "off");

  const auto backend = value_or_fail(open(server.uri()));
  operator_session.configure("fsync", "off");
  CHECK(fails_with(open(server.uri()), "fsync=off", code::failed_precondition));
  CHECK(fails_with(start_save(*backend, {"s", "ann", 1}).get(), "fsync=off"));
  CHECK(save(*value_or_fail(open(server.uri() + "&durability=relaxed")), {"s", "bob", 1}) == save_result::ok);
}

TEST_CASE("a request to a frozen PostgreSQL process fails, and the store reconnects" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  CHECK(open(server.uri() + "&application_name=setup"));
  const auto backend = value_or_fail(open(server.uri() + "&request_timeout=300ms&pool_size=2"));
  const auto writer = std::stoi(
      sql_session(server.uri())
          .query(
              "SELECT pid FROM pg_stat_activity WHERE application_name = 'troupe' ORDER BY backend_start"));
  ::kill(writer, SIGSTOP);
  const auto outcome = start_save(*backend, {"s", "ann", 1}).get();
  ::kill(writer, SIGCONT);
  CHECK(fails_with(outcome, "has not responded"));
  save_eventually(*backend, {"s", "bob", 1});
}

TEST_CASE("PostgreSQL survives a crash and a failover" * doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture primary;
  CHECK(open(primary.uri(), if_missing::fail).error().code == code::not_found);
  CHECK(open(primary.uri()));

  const postgres_fixture standby(&primary);
  primary.execute("ALTER SYSTEM SET synchronous_standby_names = '*'");
  const auto backend = value_or_fail(open(standby.uri() + "," + primary.host()));
  CHECK(save(*backend, {"s", "ann", 1}) == save_result::ok);
  primary.crash();
  primary.start();
  standby.crash();  // restarting avoids the standby's 5 s reconnect delay
  standby.start();
  CHECK(save(*backend, {"s", "ann", 2}) == save_result::ok);
  primary.crash();
  CHECK(start_operation(*backend, &store::save, {{"s", "ann", 3}, 2}).get().error().code ==
        code::unavailable);
  standby.promote();
  CHECK(load(*backend, {"s", "ann"}).version == 2);
  CHECK(save(*backend, {"s", "ann", 3}) == save_result::ok);

  standby.execute("DROP FUNCTION troupe_save_rows");
  CHECK(save(*value_or_fail(open(standby.uri())), {"s", "ann", 4}) == save_result::ok);
  standby.execute("UPDATE troupe_schema SET version = version + 1");
  CHECK(open(standby.uri()).error().code == code::failed_precondition);
  std::this_thread::sleep_for(1s);  // An open store notices it within this time.
  CHECK(fails_with(start_operation(*backend, &store::save, {{"s", "ann", 5}, 4}).get(), "schema version 5"));
}

TEST_CASE("a PostgreSQL save that meets a locked row or entry writes nothing until the lock is released" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  const auto backend = value_or_fail(open(server.uri() + "&request_timeout=60s"));
  const auto start = [&](const std::string& key, std::uint64_t version) {
    return start_operation(*backend, &store::save,
                           {.new_row = {"s", key, version},
                            .expected_version = version - 1,
                            .deletions = {{"s", key, "a", "z"}},
                            .entries = {{"s", key, "v" + std::to_string(version)}}});
  };
  for (const auto* key : {"row", "entry"}) CHECK(value_or_fail(start(key, 1).get()) == save_result::ok);
  const sql_session holder(server.uri());
  holder.query(
      "BEGIN; SELECT FROM troupe_rows WHERE key = 'row' FOR UPDATE;"
      "SELECT 1 FROM troupe_entries WHERE key = 'entry' FOR UPDATE");
  auto locked_row = start("row", 2), locked_entry = start("entry", 2);
  for (std::uint64_t version = 1; version <= 5; ++version)
    CHECK(value_or_fail(start("other", version).get()) == save_result::ok);
  const auto check_version = [&](std::uint64_t version) {
    for (const auto* key : {"row", "entry"}) {
      const auto page = read_page(*backend, {{"s", key, "a", "z"}});
      CHECK(page.version == version);
      CHECK(names_of(page) == "v" + std::to_string(version));
    }
  };
  check_version(1);
  holder.query("COMMIT");
  CHECK(value_or_fail(locked_row.get()) == save_result::ok);
  CHECK(value_or_fail(locked_entry.get()) == save_result::ok);
  check_version(2);
}

TEST_CASE("PostgreSQL plans that were made for empty tables stay fast when the tables grow" *
          doctest::test_suite("postgres")) {
  SKIP_UNLESS(test::postgres_fixture::is_available(), "PostgreSQL");
  const postgres_fixture server;
  // Behind the function calls, only these counters show how much of a table the server has read.
  const auto count_tuples_read = [&] {
    const sql_session observer(server.uri());
    wait_until([&] { return observer.store_processes().empty(); });  // a process reports when it exits
    return std::stoi(
        observer.query("SELECT (SELECT sum(idx_tup_read) FROM pg_stat_user_indexes) + sum(seq_tup_read) "
                       "FROM pg_stat_user_tables"));
  };
  auto backend = value_or_fail(open(server.uri() + "&pool_size=2"));
  server.execute("VACUUM ANALYZE");
  const auto use_each_statement = [&](std::uint64_t version) {
    const row_update update{
        {"s", "hot", version}, version - 1, {{"s", "hot", "5", "50"}}, {{"s", "hot", "5"}}};
    CHECK(value_or_fail(start_operation(*backend, &store::save, update).get()) == save_result::ok);
    for (const auto order : {entry_order::by_name, entry_order::by_name_descending, entry_order::by_due})
      read_page(*backend, {{"s", "hot", "5", "6"}, order, 7, 10});
    for (const auto until : {std::uint64_t{6}, entry::max_due})
      scan_due(*backend, {"s", until, std::string(1024, '1'), {"s", "hot", "5", 0, 7}, 10, true});
    const std::chrono::microseconds store_time(load(*backend, {"s", "missing"}).store_time);
    CHECK(abs(std::chrono::system_clock::now().time_since_epoch() - store_time) < 1min);
  };
  use_each_statement(1);
  server.execute(
      "INSERT INTO troupe_entries SELECT 's', CASE WHEN i % 2 = 0 THEN 'hot' ELSE i::text::bytea END, "
      "i::text::bytea, i % 2 * (i % 3 + 1), 7, '' FROM generate_series(10, 40000) AS i");
  use_each_statement(2);
  backend.reset();
  CHECK(count_tuples_read() < 500);
  // Each scan probes the index at most once, however many shards it includes, and no other statement uses it.
  CHECK(std::stoi(
            sql_session(server.uri()).query("SELECT pg_stat_get_numscans('troupe_due_by_time'::regclass)")) <=
        4);
}
