// Chaos test for virtual actors. Eight nodes with skewed clocks are killed, frozen, drained and partitioned
// at random, up to three at a time, under two workloads:
//
// - Clients read and write registers (actors that hold one integer). The history of operations on each
//   register must be linearizable.
// - Customers transfer money between the accounts of examples/bank. Every audit must find the initial total,
//   and the final balances must match the transfers that were confirmed to the customers.
#include <array>
#include <atomic>
#include <cstdio>
#include <future>
#include <load_generator/open_loop_load.hpp>
#include <mutex>
#include <thread>

#include <CLI/CLI.hpp>
#include <signal.h>

#include "../load_balancing/network_namespace.hpp"
#include "bank/audit.hpp"
#include "cell.troupe.hpp"
#include "fixture.hpp"
#include "runtime/clock.hpp"
#include "virtual_actors/history.hpp"

namespace {

using namespace troupe;
using namespace troupe::actors_bench;

constexpr unsigned node_count = 8;

/// Reads and writes 64 registers (actors that hold one integer) at a steady rate, and records the operations
/// on each register for a linearizability check.
class register_workload {
 public:
  register_workload(const node& caller, const std::string& service, bool include_reads)
      : service_(service), cells_(caller.client<cells::Cell>(service)), include_reads_(include_reads) {}

  // Stops the load and prints the result. Returns true if all histories are linearizable and fewer than 10%
  // of the calls failed.
  bool verify() {
    calls_.stop_sending();
    calls_.wait_until_drained(30s);
    std::size_t violations = 0;
    for (const auto& register_history : histories_)
      if (const auto violation = test::find_violation(register_history); !violation.empty())
        ++violations, std::puts(violation.c_str());
    const auto totals = calls_.records().summarize({}, runtime::now());
    std::printf("%s: %lu calls, %lu failed (%lu of them reads); %zu of %zu histories are not linearizable\n",
                service_.c_str(), totals.calls, totals.failed, failed_reads_, violations, histories_.size());
    if (failed_reads_ > 0) std::printf("first failed read:\n%s\n", first_failed_read_.c_str());
    return violations == 0 && totals.failed < totals.calls / 10;
  }

 private:
  void call(std::uint64_t number, const load::steady_load::done_callback& done) {
    const auto key = static_cast<std::uint32_t>(mix(number) % histories_.size());
    const test::operation invocation{.began = runtime::now(),
                                     .value_written = include_reads_ && number % 2 == 0 ? 0 : number + 1};
    const auto record = [=, this](const auto& reply, std::uint64_t observed) {
      histories_[key].push_back(
          {invocation.began, reply ? runtime::now() : never, observed, invocation.value_written});
      if (!reply && invocation.value_written == 0 && failed_reads_++ == 0)
        first_failed_read_ = reply.error().explain();
      load::report_outcome(done)(reply);
    };
    if (invocation.value_written == 0)
      cells_.get(key).then([record](const auto& reply) { record(reply, reply ? reply->getValue() : 0); });
    else
      cells_.swap(key, invocation.value_written).then([record](const auto& reply) {
        record(reply, reply ? reply->getBefore() : 0);
      });
  }

  std::string service_;
  client<cells::Cell> cells_;
  bool include_reads_;
  // The next three members are accessed only on the event loop thread until all calls have completed.
  std::array<std::vector<test::operation>, 64> histories_;
  std::uint64_t failed_reads_ = 0;
  std::string first_failed_read_;
  load::steady_load calls_{200, [this](auto number, const auto& done) { call(number, done); }};
};

/// Transfers money between accounts from eight customer threads, which track the expected balances. A ninth
/// thread repeatedly audits the total amount of money.
class bank_workload {
 public:
  explicit bank_workload(const node& caller) : caller_(caller) {
    for (auto& balance : expected_balances_) {
      names_.push_back("account " + std::to_string(names_.size()));
      const auto opened = caller.client<bank::Account>().open(names_.back(), 1000).wait();
      balance = opened.value().getBalance();
    }
    for (unsigned i = 0; i < 8; ++i)
      threads_.emplace_back([this, i](const std::stop_token& stop) { run_customer(i, stop); });
    threads_.emplace_back([this](const std::stop_token& stop) { run_auditor(stop); });
  }

  // Stops the threads and prints the result. Returns true if at least one audit completed, no audit found
  // money lost or created, and every account has its expected balance.
  bool verify() {
    threads_.clear();
    unsigned wrong_balances = 0;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const auto reply = caller_.client<bank::Account>().statement(names_[i]).wait();
      wrong_balances += reply.value().getState().getBalance() != expected_balances_[i];
    }
    std::printf("bank: %u transfers; %u of %u audits found a wrong total; %u of %zu balances are wrong\n",
                transfers_.load(), bad_audits_, audits_, wrong_balances, names_.size());
    return wrong_balances == 0 && bad_audits_ == 0 && audits_ > 0;
  }

 private:
  void run_customer(unsigned customer, const std::stop_token& stop) {
    random_source random(customer);
    for (std::uint64_t number = 1; !stop.stop_requested(); ++number, ++transfers_) {
      const auto payer = random.below(accounts), payee = (payer + 1 + random.below(accounts - 1)) % accounts;
      const auto cents = 1 + random.below(500);
      const auto fill_params = [&](bank::Teller::TransferParams::Builder params) {
        params.setTeller("teller " + std::to_string(customer));
        params.initOrder().setNumber(number);
        params.getOrder().setFrom(names_[payer]);
        params.getOrder().setTo(names_[payee]);
        params.getOrder().setCents(cents);
      };
      for (int attempt = 0; attempt < 100; ++attempt) {
        std::this_thread::sleep_for(20ms * (1 + attempt));
        const auto reply = caller_.client<bank::Teller>().transfer(fill_params).wait();
        if (reply && reply->getPaid()) expected_balances_[payer] -= cents, expected_balances_[payee] += cents;
        if (reply) break;
      }
    }
  }

  void run_auditor(const std::stop_token& stop) {
    for (; !stop.stop_requested(); std::this_thread::sleep_for(500ms)) try {
        bad_audits_ += audit(caller_, names_).accounted_for != 1000 * accounts;
        ++audits_;
      } catch (const call_failed&) {  // An audit that fails has no result, so it is not counted.
      }
  }

  static constexpr std::uint32_t accounts = 20;
  const node& caller_;
  std::vector<std::string> names_;
  std::array<std::atomic<std::int64_t>, accounts> expected_balances_;
  std::atomic<unsigned> transfers_ = 0;
  unsigned audits_ = 0, bad_audits_ = 0;
  std::vector<std::jthread> threads_;
};

enum class fault : std::uint8_t { killed, frozen, drained, partitioned };

/// Injects a fault into `victim` and returns a function that clears the fault.
std::function<void()> inject_fault(fault fault_kind, const local::node_status& victim,
                                   local::local_cluster& cluster,
                                   const load_balancing::network_namespace& network) {
  const auto port = parse_endpoint(victim.address)->port;
  if (fault_kind == fault::partitioned)
    return value_or_throw(network.block_port(port)),
           [&network, port] { value_or_throw(network.restore(port)); };
  if (fault_kind == fault::frozen)
    return value_or_throw(cluster.pause(victim.name)),
           [&cluster, victim] { value_or_throw(cluster.resume(victim.name)); };
  value_or_throw(cluster.kill(victim.name, fault_kind == fault::killed ? SIGKILL : SIGTERM));
  return [&cluster, victim] { value_or_throw(cluster.restart(victim.name)); };
}

void inject_faults(local::local_cluster& cluster, const load_balancing::network_namespace& network,
                   duration run_time, std::uint64_t seed) {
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

/// Returns the definitions of the cluster's nodes. Each node gets a different `CLOCK_SKEW` environment
/// variable, so their clocks run at different speeds (see skewed_clock.cpp).
std::vector<local::node_group> skewed_nodes() {
  std::vector<local::node_group> groups;
  for (unsigned i = 0; i < node_count; ++i)
    groups.push_back({"branch" + std::to_string(i),
                      "chaos_actors_server",
                      1,
                      {"--connections.unix-sockets", "false"},
                      {"CLOCK_SKEW=" + std::to_string(i)}});
  return groups;
}

}  // namespace

int main(int argc, char** argv) {
  double minutes = 1;
  std::uint64_t seed = 1;
  bool on_postgres = false;
  CLI::App parser(
      "Kill, freeze, drain and partition nodes that host virtual actors. The exit code is 0 if the actors "
      "stayed consistent.");
  parser.add_option("--minutes", minutes, "duration of the test")
      ->check(CLI::Range(.05, 600.))
      ->capture_default_str();
  parser.add_option("--seed", seed, "random seed for the sequence of faults")->capture_default_str();
  parser.add_flag("--postgres", on_postgres, "store state in PostgreSQL instead of SQLite");
  CLI11_PARSE(parser, argc, argv);
  try {
    const auto network = value_or_throw(load_balancing::network_namespace::enter());
    fixture testbed(skewed_nodes(), on_postgres ? store_kind::postgres : store_kind::sqlite);
    register_workload leased(*testbed.caller, "test.Cell", true),
        fenced(*testbed.caller, "test.Fenced", false);
    bank_workload bank(*testbed.caller);
    inject_faults(*testbed.cluster, network, from_seconds(60 * minutes), seed);
    const bool passed = std::min({leased.verify(), fenced.verify(), bank.verify()});
    std::puts(passed ? "PASSED" : "FAILED");
    return passed ? 0 : 1;
  } catch (const std::exception& exception) {
    return std::fprintf(stderr, "chaos_actors: %s\n", exception.what()), 2;
  }
}
