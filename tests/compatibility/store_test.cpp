// Tests that nodes of this version resume the work in the store that each version has recorded as an SQL
// dump. The recording nodes are killed with work pending, and while they still own their shards.
//
// The databases are real, but the nodes run in a simulation. Its wall clock always starts at the same time,
// so the reminder and the idempotency key in a fixture never grow old.
#include <cstdint>
#include <cstdlib>
#include <future>
#include <memory>
#include <sstream>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <sqlite3.h>

#include <troupe/testing/virtual_actors.hpp>
#include <troupe/troupe.hpp>

#include "account.troupe.hpp"
#include "compatibility/fixtures.hpp"
#include "components/virtual_actors/storage/postgres_fixture.hpp"
#include "support/scratch_directory.hpp"
#include "support/skip.hpp"

namespace compatibility {

namespace {

using namespace std::chrono_literals;
namespace storage = troupe::storage;
using troupe::test::postgres_fixture;
using troupe::testing::simulation;

const Payment salary{.payer = "acme", .cents = 500}, refund{.payer = "shop", .cents = 30},
    interest{.payer = "bank", .cents = 2}, gift{.payer = "ann", .cents = 40};

class account_actor final : public AccountService {
 public:
  troupe::task<std::int64_t> deposit(troupe::context&, Payment payment) override { co_return add(payment); }
  troupe::task<> startWork(troupe::context& ctx, std::uint64_t topic_position) override {
    state_.edit()->topic_position = topic_position;
    set_reminder("interest", {.delay = 2min}, interest.payer);
    send_message(ctx.actor<Account>("bob").deposit(gift), 2min);
    send_message(troupe::topic<Payment>(ctx, "payments").publish(gift));
    co_return;
  }
  troupe::task<ReadResults> read(troupe::context&) override {
    ReadResults results{.cents = state_->cents, .topic_position = state_->topic_position};
    auto history = history_.scan();
    while (const auto item = co_await history.next()) results.history.push_back(item->value);
    auto by_payer = by_payer_.scan();
    while (const auto item = co_await by_payer.next())
      results.by_payer.push_back({.payer = item->key, .cents = item->value.cents});
    co_return results;
  }
  troupe::task<> on_reminder(troupe::context&, const troupe::reminder& reminder) override {
    add({.payer = reminder.payload, .cents = interest.cents});
    co_return;
  }

 private:
  std::int64_t add(const Payment& payment) {
    history_.append(payment);
    by_payer_.put(payment.payer, payment);
    return state_.edit()->cents += payment.cents;
  }
};

/// Makes a real store usable in a simulation, by finishing each operation before virtual time advances.
class blocking_store final : public storage::store {
 public:
  explicit blocking_store(const std::string& location) : inner_(storage::open(location).value()) {}

  void load(storage::row query, storage::callback<storage::row> on_done) override {
    run<storage::row, storage::row>(&store::load, query, [&](troupe::result<storage::row> loaded) {
      if (loaded) loaded->store_time = 0;  // Otherwise the nodes would follow PostgreSQL's real clock.
      on_done(std::move(loaded));
    });
  }
  void save(storage::row_update update, storage::callback<storage::save_result> on_done) override {
    run(&store::save, update, on_done);
  }
  void read(storage::entry_query query, storage::callback<storage::entry_page> on_done) override {
    run(&store::read, query, on_done);
  }
  void scan(storage::scan_range range, storage::callback<std::vector<storage::row>> on_done) override {
    run(&store::scan, range, on_done);
  }
  void scan_due(storage::due_query query, storage::callback<storage::entry_page> on_done) override {
    run(&store::scan_due, query, on_done);
  }

 private:
  template <class Request, class Response>
  void run(void (store::*operation)(Request, storage::callback<Response>), const Request& request,
           const storage::callback<Response>& on_done) {
    const auto response = std::make_shared<std::promise<troupe::result<Response>>>();
    auto pending = response->get_future();
    // The store's timeouts need the real clock, which the simulation's thread does not have.
    std::thread([&] {
      (*inner_.*operation)(request, [response](auto outcome) { response->set_value(std::move(outcome)); });
    }).join();
    on_done(pending.get());
  }

  std::shared_ptr<store> inner_;
};

void simulate_on(const std::string& location, void (*scenario)(simulation&)) {
  const auto store = std::make_shared<blocking_store>(location);
  const auto run = simulation::run_once({}, [&](simulation& sim) {
    store_of(sim) = store;
    scenario(sim);
  });
  REQUIRE_MESSAGE(!run.failure, run.failure.value_or(""), "\n", run.log);
}

troupe::client<Account> start_nodes(simulation& sim, const std::string& group) {
  sim.add(group + "-topics", 1,
          [store = store_of(sim)](troupe::node& node) { troupe::host_topics<Payment>(node, store); });
  sim.add(group, 1,
          [store = store_of(sim)](troupe::node& node) { troupe::host_virtual<account_actor>(node, store); });
  return sim.client<Account>();
}

std::int64_t deposit_salary(const troupe::client<Account>& accounts) {
  return accounts.deposit("ann", salary).metadata("idempotency-key", "march").wait();
}

void leave_work_pending(simulation& sim) {
  const auto accounts = start_nodes(sim, "old");
  CHECK(deposit_salary(accounts) == 500);
  CHECK(accounts.deposit("ann", refund).wait() == 530);
  // A subscription consists of the topic's log and a position, which the subscriber saves.
  const troupe::topic<Payment> topic(sim, "payments");
  const auto position = topic.publish(salary).wait();
  CHECK(topic.publish(refund).result().wait());
  sim.kill(0);  // The topic's next message stays in its inbox.
  CHECK(accounts.startWork("ann", position).result().wait());
  sim.kill(1);
}

void resume_work(simulation& sim) {
  using payments = std::vector<Payment>;
  sim.wait(30s);
  const auto accounts = start_nodes(sim, "new");
  CHECK(accounts.read("ann").wait().history == payments{salary, refund});
  CHECK(accounts.read("bob").wait().history.empty());
  CHECK(deposit_salary(accounts) == 500);  // the stored result

  sim.wait(2min);  // The reminder and the delayed message become due.
  const auto ann = accounts.read("ann").wait();
  CHECK(ann.cents == 532);
  CHECK(ann.history == payments{salary, refund, interest});
  CHECK(ann.by_payer == payments{salary, interest, refund});
  CHECK(accounts.read("bob").wait().history == payments{gift});

  const troupe::topic<Payment> topic(sim, "payments");
  CHECK(topic.publish(interest).result().wait());
  auto subscription = topic.subscribe({.after = ann.topic_position}).result().wait();
  for (const auto& payment : {refund, gift, interest})
    CHECK(subscription.next().wait().value().value == payment);
}

TEST_CASE("record an SQLite store" * doctest::skip()) {
  const scratch_directory scratch;
  const std::string database = scratch.path() / "store.db", dump = current_fixtures() / "sqlite.sql";
  simulate_on(database, leave_work_pending);
  CHECK(std::system(("sqlite3 '" + database + "' .dump >'" + dump + "'").c_str()) == 0);
}

TEST_CASE("record a PostgreSQL store" * doctest::skip()) {
  const postgres_fixture server;
  simulate_on(server.uri(), leave_work_pending);
  std::istringstream dump(server.run("pg_dump --no-owner --inserts '" + server.uri() + "'"));
  std::ofstream file(current_fixtures() / "postgres.sql");
  // Settings and psql commands differ between the versions of PostgreSQL.
  for (std::string line; std::getline(dump, line);)
    if (!line.empty() && !line.starts_with("--") && !line.starts_with("SET ") && !line.starts_with('\\'))
      file << line << '\n';
}

TEST_CASE("nodes resume the work in a recorded SQLite store") {
  for_each_version([](const std::filesystem::path& directory) {
    const scratch_directory scratch;
    const std::string database = scratch.path() / "store.db";
    sqlite3* connection = nullptr;
    REQUIRE(sqlite3_open(database.c_str(), &connection) == SQLITE_OK);
    const auto status =
        sqlite3_exec(connection, read_file(directory / "sqlite.sql").c_str(), nullptr, nullptr, nullptr);
    sqlite3_close(connection);
    REQUIRE(status == SQLITE_OK);
    simulate_on(database + "?durability=relaxed", resume_work);
  });
}

TEST_CASE("nodes resume the work in a recorded PostgreSQL store" * doctest::test_suite("postgres")) {
  SKIP_UNLESS(postgres_fixture::is_available(), "PostgreSQL");
  for_each_version([](const std::filesystem::path& directory) {
    const postgres_fixture server;
    server.run("psql -v ON_ERROR_STOP=1 '" + server.uri() + "' <'" + (directory / "postgres.sql").string() +
               "'");
    simulate_on(server.uri() + "&durability=relaxed", resume_work);
  });
}

}  // namespace

}  // namespace compatibility
