// Virtual actor benchmarks, run against real server processes. They measure call throughput, activation
// latency, memory per actor, save throughput, deliveries to a topic's subscribers, rebalancing after a node
// joins, and recovery after a node is killed.
#include <cstdio>
#include <fstream>
#include <future>
#include <load/generator.hpp>
#include <thread>

#include <CLI/CLI.hpp>
#include <signal.h>

#include <troupe/admin.troupe.hpp>
#include <troupe/virtual_actors.hpp>

#include "../../lib/median.hpp"
#include "../process_memory.hpp"
#include "actors.troupe.hpp"
#include "cell.troupe.hpp"
#include "cluster_view/status_reader.hpp"
#include "fixture.hpp"
#include "runtime/clock.hpp"
#include "topics.hpp"

namespace {

using namespace troupe;
using namespace troupe::actors_bench;

constexpr int rounds = 7;

struct actor_cluster : fixture {
  explicit actor_cluster(unsigned replicas, const std::vector<std::string>& arguments = {},
                         store_kind store = store_kind::sqlite)
      : fixture({{"keeper", "bench_actors_server", replicas, arguments}}, store) {
    std::this_thread::sleep_for(1s);  // Wait until the replicas have divided the actor keys among themselves.
  }

  /// Queries every node for a metric of the `test.Cell` actors, and returns the sum.
  double sum_counter(const std::string& name) const {
    std::this_thread::sleep_for(100ms);
    double sum = 0;
    for (const auto& member : caller->members()) {
      const auto reply = caller->client<admin::Admin>().status().to_node(member.id.node).wait();
      auto status = read_status(*reply, time_point{}).value();
      sum += status.hosted["test.Cell"].value(name);
    }
    return sum;
  }
  double resident_bytes() const {
    return ::bench::process_memory(cluster->nodes().front().process.pid).resident;
  }

  client<cells::Cell> cells = caller->client<cells::Cell>();
  client<bench::Ordinary> ordinary = caller->client<bench::Ordinary>();
  client<bench::Stateless> stateless = caller->client<bench::Stateless>();
};

/// Runs `start_call(0)` to `start_call(calls - 1)` with `concurrency` calls in flight, and returns the rate
/// in calls per second. Throws `std::runtime_error` if a call fails.
template <class StartCall>
double measure_rate(std::int64_t calls, int concurrency, StartCall start_call) {
  const load::plan plan{.max_in_flight = static_cast<std::uint64_t>(concurrency),
                        .max_calls = static_cast<std::uint64_t>(calls)};
  const auto send = [&](auto number, auto done) {
    start_call(static_cast<std::int64_t>(number)).then(std::move(done));
  };
  const auto report = load::generator(plan, send).wait();
  if (report.all.errors > 0) throw std::runtime_error(report.first_error());
  return static_cast<double>(calls) / to_seconds(report.elapsed);
}

std::int64_t hash_to_key(std::uint64_t keys, std::integral auto number) {
  return static_cast<std::int64_t>(mix(static_cast<std::uint64_t>(number)) % keys);
}

// Prints the throughput of calls to `keys` active actors, and its ratio to the throughput of an ordinary
// service.
void compare_calls(const actor_cluster& testbed, std::uint64_t keys, const char* label) {
  std::vector<double> rates, ratios;
  for (int round = 0; round < rounds; ++round) {
    const auto ordinary_rate = measure_rate(200'000, 64, [&](auto i) { return testbed.ordinary.get(i); });
    rates.push_back(measure_rate(
        200'000, 64, [&](auto i) { return testbed.cells.get(hash_to_key(keys, i + 200'000 * round)); }));
    ratios.push_back(rates.back() / ordinary_rate);
  }
  std::printf("calls to %s active actors %s: %.0f/s, %.0f%% of the rate of an ordinary service\n",
              std::to_string(keys).c_str(), label, median(rates), 100 * median(ratios));
}

void measure_calls() {
  compare_calls(actor_cluster(1), 1000, "on the pool");
  compare_calls(actor_cluster(1, {"--event-loop"}), 1000, "on the event loop");
}

void measure_memory() {
  const actor_cluster testbed(1);
  const auto bytes_before = testbed.resident_bytes();
  measure_rate(1'000'000, 256, [&](auto i) { return testbed.cells.set(i, 1); });
  const auto active_actors = testbed.sum_counter("actors");
  std::printf("%.0f active actors on one node: %.0f bytes each, including state\n", active_actors,
              (testbed.resident_bytes() - bytes_before) / active_actors);
  compare_calls(testbed, 1'000'000, "on the pool");
}

/// Returns the cost of activating an actor, in microseconds: how much longer the first call to an actor takes
/// than the second.
template <class Client>
double measure_activation_overhead(const Client& actors) {
  std::vector<double> overheads;
  for (int round = 0; round < rounds; ++round) {
    const auto measure_latency = [&] {
      return 1e6 / measure_rate(3000, 1, [&](auto i) { return actors.get(i * 31 + round); });
    };
    const auto first_latency = measure_latency();
    overheads.push_back(first_latency - measure_latency());
  }
  return median(overheads);
}

void measure_activation() {
  actor_cluster testbed(1);
  measure_rate(100'000, 256, [&](auto i) { return testbed.cells.set(i, 1); });
  value_or_throw(testbed.cluster->restart("keeper-1"));
  std::this_thread::sleep_for(2s);
  std::printf("activation (first-call overhead) of a stateless actor: %.1f us\n",
              measure_activation_overhead(testbed.stateless));
  std::printf("activation (first-call overhead) with state loaded from SQLite: %.1f us\n",
              measure_activation_overhead(testbed.cells));
}

/// Measures a baseline for the PostgreSQL store by running a prepared, conditional upsert through pgbench.
/// Returns rows per second. 64 rows are in flight, divided evenly among `connections`.
double run_pgbench(const test::postgres_fixture& server, int connections, int round) {
  const auto rows = 64 / connections;
  const auto repeated_array = [&](const std::string& value) {
    return "array_fill(" + value + ", '{" + std::to_string(rows) + "}')";
  };
  std::ofstream script(server.host() + "/save.sql");
  // Each pgbench client updates its own set of rows, so the clients never conflict.
  script << "\\set first (:done % 156) * 64 + :client_id * " << rows << "\n\\set version :done / 156 + 1\n"
         << "\\set done :done + 1\nINSERT INTO troupe_rows AS kept SELECT * FROM unnest("
         << repeated_array("'pgbench" + std::to_string(100 * round + rows) + "'::text") << ", ARRAY[";
  for (int i = 0; i < rows; ++i) script << (i > 0 ? ", " : "") << "int8send(:first::bigint + " << i << ")";
  script << "], " << repeated_array(":version::bigint") << ", "
         << repeated_array("'" + std::string(56, 'x') + "'::bytea")
         << ") ORDER BY 1, 2 ON CONFLICT (service, key) DO UPDATE SET "
         << "version = excluded.version, bytes = excluded.bytes "
         << "WHERE kept.version = excluded.version - 1 RETURNING service, key\n";
  script.close();
  const auto output = server.run("pgbench -n -M prepared -T 2 -D done=0 -f save.sql -c " +
                                 std::to_string(connections) + " '" + server.uri() + "'");
  return rows * std::stod(output.substr(output.find("tps = ") + 6));
}

/// Returns how many rows per second the PostgreSQL store saves if it is called directly, without RPCs or
/// actors.
double measure_store_saves(const test::postgres_fixture& server, int round) {
  struct pending_save {
    storage::store& target;
    storage::row_update update;
    void then(const load::completion& done) {
      target.save(std::move(update), [done](const auto& saved) {
        if (!saved) return done(saved.error().code, saved.error().describe());
        done(code::ok);
      });
    }
  };
  const auto store = open_store(server.uri() + "&" + durability);
  const auto save_all = [&](std::uint64_t version) {
    return measure_rate(10'000, 64, [&](auto i) {
      return pending_save{*store, {{"alone", std::to_string(i), version, std::string(56, 'x')}, version - 1}};
    });
  };
  std::vector<double> rates;
  for (std::uint64_t i = 1; i <= 10; ++i)
    rates.push_back(save_all(10 * static_cast<std::uint64_t>(round) + i));
  return median(rates);
}

void measure_saves() {
  for (const auto store : {store_kind::sqlite, store_kind::postgres}) {
    const actor_cluster testbed(1, {}, store);
    std::vector<double> actor_rates, store_rates, single_row_rates, batched_rates;
    for (int round = 0; round < 5; ++round) {
      actor_rates.push_back(measure_rate(50'000, 64, [&](auto i) {
        return testbed.cells.set(hash_to_key(10'000, i), static_cast<std::uint64_t>(i + round));
      }));
      if (!testbed.postgres) continue;
      store_rates.push_back(measure_store_saves(*testbed.postgres, round));
      single_row_rates.push_back(run_pgbench(*testbed.postgres, 64, round));
      batched_rates.push_back(run_pgbench(*testbed.postgres, 2, round));
    }
    std::printf("calls that save state, 64 in flight, %s: %.0f/s\n",
                testbed.postgres ? "PostgreSQL" : "SQLite", median(actor_rates));
    if (testbed.postgres)
      std::printf(
          "  rows/s: store only %.0f; pgbench with 64 clients %.0f, with 2 clients and 32-row batches %.0f\n",
          median(store_rates), median(single_row_rates), median(batched_rates));
  }
}

/// Calls that are not idempotent, so the actors record them. They come from 1 node and from 32 nodes.
void measure_callers() {
  const actor_cluster testbed(1, {}, store_kind::postgres);
  std::vector<node> callers;
  std::vector<client<cells::Cell>> stubs;
  while (callers.size() < 32)
    stubs.push_back(
        callers.emplace_back(value_or_throw(local::observe(*testbed.cluster))).client<cells::Cell>());
  const auto measure_swaps = [&](std::uint64_t count) {
    return measure_rate(30'000, 64, [&](auto i) {
      return stubs[static_cast<std::uint64_t>(i) % count].swap(hash_to_key(1000, i),
                                                               static_cast<std::uint64_t>(i));
    });
  };
  std::vector<double> one_caller, many_callers, one_client, many_clients;
  for (int round = 0; round < 5; ++round) {
    one_caller.push_back(measure_swaps(1));
    many_callers.push_back(measure_swaps(32));
    one_client.push_back(run_pgbench(*testbed.postgres, 1, round));
    many_clients.push_back(run_pgbench(*testbed.postgres, 32, round));
  }
  std::printf("recorded calls to 1000 actors, 64 in flight, PostgreSQL: %.0f/s from 1 node, %.0f/s from 32\n",
              median(one_caller), median(many_callers));
  std::printf("  pgbench, rows/s with 64 in flight: %.0f from 1 client, %.0f from 32\n", median(one_client),
              median(many_clients));
}

void measure_join() {
  constexpr int actors = 100'000;
  actor_cluster testbed(4);
  measure_rate(actors, 256, [&](auto i) { return testbed.cells.set(i, 1); });
  load::generator calls(load::steady_rate(2000), [&](auto i, auto done) {
    if (i % 10 == 0) return testbed.cells.set(hash_to_key(actors, i), i).then(done);
    testbed.cells.get(hash_to_key(actors, i)).then(done);
  });
  std::this_thread::sleep_for(8s);
  const auto join_time = runtime::now();
  value_or_throw(testbed.cluster->add("keeper"));
  std::this_thread::sleep_for(6s);
  const auto moved = testbed.sum_counter("actor_handoffs");
  std::this_thread::sleep_for(2s);
  calls.finish(20s);
  std::printf(
      "fifth node joins: %.0f of %d actors moved within 6 s, and %.0f more in the next 2 s; %s calls failed; "
      "p99 %s before the "
      "join, %s after it\n",
      moved, actors, testbed.sum_counter("actor_handoffs") - moved,
      std::to_string(calls.totals().errors).c_str(),
      format_duration(calls.summarize(join_time - 6s, join_time).p99).c_str(),
      format_duration(calls.summarize(join_time, join_time + 6s).p99).c_str());
}

/// Polls the surviving nodes until one of them has declared `victim` dead, and returns the current time.
time_point wait_until_declared_dead(const actor_cluster& testbed, const std::string& victim) {
  for (const auto members = testbed.caller->members();; std::this_thread::sleep_for(5ms))
    for (const auto& survivor : members) {
      if (survivor.name == victim) continue;
      const auto reply = testbed.caller->client<admin::Admin>().members().to_node(survivor.id.node).wait();
      for (const auto member : reply->getMembers())
        if (member.getName().cStr() == victim && member.getState() == "dead") return runtime::now();
    }
}

void measure_kill() {
  actor_cluster testbed(4);
  measure_rate(4000, 64, [&](auto i) { return testbed.cells.set(i, 1); });
  std::vector<std::int64_t> victim_keys;
  for (int key = 0; key < 4000; ++key)
    if (testbed.cells.get(key).wait().node == "keeper-2") victim_keys.push_back(key);
  const auto kill_time = runtime::now();
  value_or_throw(testbed.cluster->kill("keeper-2", SIGKILL));
  auto detection =
      std::async(std::launch::async, [&] { return wait_until_declared_dead(testbed, "keeper-2"); });
  const auto count = static_cast<int>(victim_keys.size());
  measure_rate(count, count,
               [&](auto i) { return testbed.cells.get(victim_keys[static_cast<std::size_t>(i)]); });
  const auto recovery_time = runtime::now(), detection_time = detection.get();
  std::printf("node killed: declared dead after %s; %s later, all %d of its actors had responded\n",
              format_duration(detection_time - kill_time).c_str(),
              format_duration(recovery_time - detection_time).c_str(), count);
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string, void (*)()> benchmarks{
      {"calls", measure_calls},     {"memory", measure_memory}, {"activation", measure_activation},
      {"saves", measure_saves},     {"join", measure_join},     {"kill", measure_kill},
      {"callers", measure_callers}, {"topics", measure_topics}};
  std::vector<std::string> selected;
  for (const auto& [name, measure] : benchmarks) selected.push_back(name);
  CLI::App parser("Measure the throughput, latency, memory use and recovery time of virtual actors.");
  parser.add_option("PART", selected, "benchmarks to run (default: all)")->check(CLI::IsMember(benchmarks));
  CLI11_PARSE(parser, argc, argv);
  std::puts("Transport: Unix sockets, between nodes and from both Troupe and pgbench to PostgreSQL");
  std::printf("Stores: %s\n", durability.c_str());
  try {
    for (const auto& name : selected) benchmarks.at(name)(), std::fflush(stdout);
  } catch (const std::exception& exception) {
    return std::fprintf(stderr, "bench_actors: %s\n", exception.what()), 1;
  }
}
