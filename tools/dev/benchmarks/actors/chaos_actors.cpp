// Chaos test for virtual actors. Eight nodes with skewed clocks are killed, frozen, drained and partitioned
// at random, up to three at a time. A PostgreSQL store also crashes and drops its connections. There are
// three workloads, and no call may fail in the first two:
//
// - Clients read and write registers (actors that hold one integer). The history of operations on each
//   register must be linearizable.
// - Customers transfer money between the accounts of examples/bank. The final balances must match the
//   transfers that were confirmed to the customers.
// - Wallets pay by calling each other. No payment may arrive twice. One without an idempotency key may fail
//   with ABORTED.
#include <array>
#include <atomic>
#include <cstdio>
#include <future>
#include <load/generator.hpp>
#include <mutex>
#include <thread>

#include <CLI/CLI.hpp>
#include <signal.h>

#include "../chaos/network_namespace.hpp"
#include "actors.troupe.hpp"
#include "bank.troupe.hpp"
#include "cell.troupe.hpp"
#include "components/virtual_actors/history.hpp"
#include "fixture.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;
using namespace troupe::actors_bench;

constexpr unsigned node_count = 8;
/// Longer than any round of faults, so that a node and the store are reachable within each call's deadline.
constexpr duration call_timeout = 60s;

/// Reads and writes 64 registers (actors that hold one integer) at a steady rate, and records the operations
/// on each register for a linearizability check.
class register_workload {
 public:
  explicit register_workload(const node& caller) : cells_(caller.client<cells::Cell>()) {}

  // Stops the load and prints the result. Returns true if all histories are linearizable and no call failed.
  bool verify() {
    const auto report = calls_.finish(call_timeout);
    std::size_t violations = 0;
    for (const auto& register_history : histories_)
      if (const auto violation = test::find_violation(register_history); !violation.empty())
        ++violations, std::puts(violation.c_str());
    std::printf("registers: %lu calls, %lu failed; %zu of %zu histories are not linearizable\n",
                report.all.calls, report.all.errors, violations, histories_.size());
    if (report.all.errors > 0) std::printf("first failure:\n%s\n", report.first_error().c_str());
    return violations == 0 && report.all.errors == 0;
  }

 private:
  void call(std::uint64_t number, const load::completion& done) {
    const auto key = static_cast<std::uint32_t>(mix(number) % histories_.size());
    const test::operation invocation{.began = runtime::now(),
                                     .value_written = number % 2 == 0 ? 0 : number + 1};
    const auto record = [=, this](const auto& reply, std::uint64_t observed) {
      histories_[key].push_back(
          {invocation.began, reply ? runtime::now() : never, observed, invocation.value_written});
      done(reply);
    };
    if (invocation.value_written == 0)
      cells_.get(key).timeout(call_timeout).then([record](const auto& reply) {
        record(reply, reply ? reply->value : 0);
      });
    else
      cells_.swap(key, invocation.value_written).timeout(call_timeout).then([record](const auto& reply) {
        record(reply, reply ? *reply : 0);
      });
  }

  client<cells::Cell> cells_;
  // Accessed only on the event loop thread until all calls have completed.
  std::array<std::vector<test::operation>, 64> histories_;
  load::generator calls_{load::steady_rate(200),
                         [this](auto number, const auto& done) { call(number, done); }};
};

/// Transfers money between accounts from eight customer threads, which track the expected balances.
class bank_workload {
 public:
  explicit bank_workload(const node& caller) : caller_(caller) {
    for (auto& balance : expected_balances_) {
      names_.push_back("account " + std::to_string(names_.size()));
      balance = caller.actor<bank::Account>(names_.back()).open(1000).wait();
    }
    for (unsigned i = 0; i < 8; ++i)
      threads_.emplace_back([this, i](const std::stop_token& stop) { run_customer(i, stop); });
  }

  // Stops the threads and prints the result. Returns true if no transfer failed, and every account reaches
  // its expected balance once the last credits have been delivered.
  bool verify() {
    threads_.clear();
    const auto deadline = runtime::now() + 5min;
    while (count_wrong_balances() > 0 && runtime::now() < deadline) std::this_thread::sleep_for(1s);
    const auto wrong_balances = count_wrong_balances();
    std::printf("bank: %u transfers, %u failed; %u of %zu balances are wrong\n", transfers_.load(),
                failures_.load(), wrong_balances, names_.size());
    return wrong_balances == 0 && failures_ == 0;
  }

 private:
  unsigned count_wrong_balances() const {
    unsigned count = 0;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const auto state = caller_.actor<bank::Account>(names_[i]).statement().timeout(call_timeout).wait();
      count += state.balance != expected_balances_[i];
    }
    return count;
  }

  void run_customer(unsigned customer, const std::stop_token& stop) {
    random_source random(customer);
    const auto stub = caller_.client<bank::Account>();
    for (; !stop.stop_requested(); std::this_thread::sleep_for(20ms), ++transfers_) {
      const auto payer = random.below(accounts), payee = (payer + 1 + random.below(accounts - 1)) % accounts;
      const auto cents = 1 + random.below(500);
      const auto reply =
          stub.transfer(names_[payer], names_[payee], cents).timeout(call_timeout).result().wait();
      if (!reply.succeeded() && failures_++ == 0)
        std::printf("first failure:\n%s\n", reply.error().explain().c_str());
      if (reply.succeeded() && *reply) expected_balances_[payer] -= cents, expected_balances_[payee] += cents;
    }
  }

  static constexpr std::uint32_t accounts = 20;
  const node& caller_;
  std::vector<std::string> names_;
  std::array<std::atomic<std::int64_t>, accounts> expected_balances_;
  std::atomic<unsigned> transfers_ = 0, failures_ = 0;
  std::vector<std::jthread> threads_;
};

/// Makes wallets call each other. Each payment has a payee of its own, which counts how often it arrives.
class nested_workload {
 public:
  explicit nested_workload(const node& caller) : wallets_(caller.client<bench::Wallet>()) {
    for (unsigned payer = 0; payer < outcomes_.size(); ++payer)
      threads_.emplace_back([this, payer](const std::stop_token& stop) { run_payer(payer, stop); });
  }

  // Stops the threads and prints the result. Returns true if each payment has had an allowed outcome.
  bool verify() {
    threads_.clear();
    unsigned payments = 0, aborted = 0, failed = 0, repeated = 0, missing = 0;
    for (unsigned payer = 0; payer < outcomes_.size(); ++payer)
      for (std::size_t number = 0; number < outcomes_[payer].size(); ++number, ++payments) {
        const auto status = outcomes_[payer][number];
        const auto receipts = wallets_.receipts(payee_of(payer, number)).wait();
        const bool is_aborted = status == code::aborted && !has_key(payer);
        aborted += is_aborted;
        failed += status != code::ok && !is_aborted;
        repeated += receipts > 1;
        missing += status == code::ok && receipts == 0;
      }
    std::printf("wallets: %u nested calls, %u aborted, %u failed otherwise; %u ran twice, %u are missing\n",
                payments, aborted, failed, repeated, missing);
    return failed + repeated + missing == 0;
  }

 private:
  static bool has_key(unsigned payer) { return payer % 2 == 0; }
  static std::string payee_of(unsigned payer, std::size_t number) {
    return "payee " + std::to_string(payer) + "-" + std::to_string(number);
  }

  void run_payer(unsigned payer, const std::stop_token& stop) {
    for (auto& outcomes = outcomes_[payer]; !stop.stop_requested();) {
      const auto name = "payer " + std::to_string(payer) + "-" + std::to_string(outcomes.size() % 16);
      const auto reply = wallets_.pay(name, payee_of(payer, outcomes.size()), has_key(payer)).result().wait();
      outcomes.push_back(reply ? code::ok : reply.error().code);
      if (!reply && (outcomes.back() != code::aborted || has_key(payer)))
        std::printf("failure:\n%s\n", reply.error().explain().c_str());
    }
  }

  client<bench::Wallet> wallets_;
  std::array<std::vector<code>, 8> outcomes_;  // by payer
  std::vector<std::jthread> threads_;
};

enum class fault : std::uint8_t { killed, frozen, drained, partitioned };

/// Injects a fault into `victim` and returns a function that clears the fault.
std::function<void()> inject_fault(fault fault_kind, const local::node_status& victim,
                                   local::local_cluster& cluster, const chaos::network_namespace& network) {
  const auto port = parse_endpoint(victim.address).value().port;
  if (fault_kind == fault::partitioned)
    return value_or_throw(network.block_port(port)),
           [&network, port] { value_or_throw(network.restore(port)); };
  if (fault_kind == fault::frozen)
    return value_or_throw(cluster.pause(victim.name)),
           [&cluster, victim] { value_or_throw(cluster.resume(victim.name)); };
  value_or_throw(cluster.kill(victim.name, fault_kind == fault::killed ? SIGKILL : SIGTERM));
  return [&cluster, victim] { value_or_throw(cluster.restart(victim.name)); };
}

void inject_faults(local::local_cluster& cluster, const chaos::network_namespace& network, duration run_time,
                   std::uint64_t seed) {
  random_source random(seed);
  const auto random_sleep = [&](double max_seconds) {
    std::this_thread::sleep_for(from_seconds(random.between(0, max_seconds)));
  };
  std::array<unsigned, 4> fault_counts{};
  for (const auto end = runtime::now() + run_time; runtime::now() < end; random_sleep(5)) {
    auto victims = cluster.nodes();
    random.sample(victims, 1 + random.below(3));
    std::map<fault, std::vector<std::function<void()>>> recoveries;
    for (const auto& victim : victims) {
      const auto kind_index = random.below(fault_counts.size());
      ++fault_counts[kind_index];
      recoveries[static_cast<fault>(kind_index)].push_back(
          inject_fault(static_cast<fault>(kind_index), victim, cluster, network));
      random_sleep(.5);
    }
    random_sleep(6);
    // Resume frozen nodes first. A frozen node may hold the SQLite lock, which prevents other nodes from
    // starting.
    for (const auto fault_kind : {fault::frozen, fault::killed, fault::partitioned, fault::drained})
      for (const auto& recover : recoveries[fault_kind]) recover(), random_sleep(.5);
  }
  std::printf("%u killed, %u frozen, %u drained, %u partitioned\n", fault_counts[0], fault_counts[1],
              fault_counts[2], fault_counts[3]);
}

/// Until `stop` is requested, crashes the server for up to 3 s or closes its connections, about every 10 s.
/// Both faults can lose the response to a commit.
void inject_store_faults(const test::postgres_fixture& server, std::uint64_t seed,
                         const std::stop_token& stop) {
  random_source random(mix(seed));
  unsigned crashes = 0, disconnections = 0;
  while (std::this_thread::sleep_for(from_seconds(random.between(5, 15))), !stop.stop_requested()) {
    if (random.below(2) == 0) {
      ++disconnections;
      server.execute(
          "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'troupe'");
      continue;
    }
    ++crashes;
    server.crash();
    std::this_thread::sleep_for(from_seconds(random.between(0, 3)));
    server.start();
  }
  std::printf("store: %u crashes, %u losses of all connections\n", crashes, disconnections);
}

/// Returns the definitions of the cluster's nodes. Each node gets a different `CLOCK_SKEW` environment
/// variable, so their clocks run at different speeds (see skewed_clock.cpp).
std::vector<local::node_group> skewed_nodes(unsigned instances) {
  std::vector<local::node_group> groups;
  for (unsigned i = 0; i < node_count; ++i)
    groups.push_back({"branch" + std::to_string(i),
                      "chaos_actors_server",
                      1,
                      {"--connections.unix-sockets", "false", "--instances", std::to_string(instances)},
                      {"CLOCK_SKEW=" + std::to_string(i)}});
  return groups;
}

}  // namespace

int main(int argc, char** argv) {
  double minutes = 1;
  std::uint64_t seed = 1;
  unsigned instances = 1;
  bool on_postgres = false;
  CLI::App parser(
      "Kill, freeze, drain and partition nodes that host virtual actors. The exit code is 0 if the actors "
      "stayed consistent.");
  parser.add_option("--minutes", minutes, "duration of the test")
      ->check(CLI::Range(.05, 600.))
      ->capture_default_str();
  parser.add_option("--seed", seed, "random seed for the sequence of faults")->capture_default_str();
  parser.add_option("--instances", instances, "instances of each service on each node")
      ->check(CLI::Range(1, 256))
      ->capture_default_str();
  parser.add_flag("--postgres", on_postgres, "store state in PostgreSQL instead of SQLite");
  CLI11_PARSE(parser, argc, argv);
  std::printf("Store: %s, %s\n", on_postgres ? "PostgreSQL" : "SQLite", durability.c_str());
  try {
    const auto network = value_or_throw(chaos::network_namespace::enter());
    fixture testbed(skewed_nodes(instances), on_postgres ? store_kind::postgres : store_kind::sqlite);
    register_workload registers(*testbed.caller);
    bank_workload bank(*testbed.caller);
    nested_workload wallets(*testbed.caller);
    {
      const std::jthread store_faults([&](const std::stop_token& stop) {
        if (testbed.postgres) inject_store_faults(*testbed.postgres, seed, stop);
      });
      inject_faults(*testbed.cluster, network, from_seconds(60 * minutes), seed);
    }
    const bool passed = std::min({registers.verify(), bank.verify(), wallets.verify()});
    std::puts(passed ? "PASSED" : "FAILED");
    return passed ? 0 : 1;
  } catch (const std::exception& exception) {
    return std::fprintf(stderr, "chaos_actors: %s\n", exception.what()), 2;
  }
}
