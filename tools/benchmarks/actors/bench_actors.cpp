// What virtual actors cost, with real processes: calls, activations, memory, saves, a join, a kill.
#include <cstdio>
#include <fstream>
#include <future>
#include <load_generator/steady_load.hpp>
#include <median.hpp>
#include <thread>

#include <CLI/CLI.hpp>
#include <signal.h>

#include <troupe/admin.troupe.hpp>

#include "../memory_of.hpp"
#include "actors.troupe.hpp"
#include "cell.troupe.hpp"
#include "fixture.hpp"
#include "runtime/clock.hpp"

namespace {

using namespace troupe;
using namespace troupe::actors_bench;

constexpr int rounds = 7;

struct keepers : fixture {
  explicit keepers(unsigned replicas, const std::vector<std::string>& arguments = {},
                   kept_in store = kept_in::sqlite)
      : fixture({{"keeper", "bench_actors_server", replicas, arguments}}, store) {
    std::this_thread::sleep_for(1s);  // until each has its shards
  }

  /// Of the registers, over all nodes.
  double count(std::uint64_t (admin::ActorTotals::Reader::*what)() const) const {
    std::this_thread::sleep_for(100ms);
    std::uint64_t sum = 0;
    for (const auto& member : caller->members()) {
      const auto told = caller->client<admin::Admin>().services().to_node(member.id.node).wait();
      for (const auto each : told.value().getServices())
        if (each.getName() == "test.Cell") sum += (each.getActors().*what)();
    }
    return static_cast<double>(sum);
  }
  double resident_bytes() const { return ::bench::memory_of(cluster->nodes().front().process.pid).resident; }

  client<cells::Cell> cells = caller->client<cells::Cell>();
  client<bench::Ordinary> ordinary = caller->client<bench::Ordinary>();
  client<bench::Stateless> stateless = caller->client<bench::Stateless>();
};

/// Calls a second, of `make(0)` to `make(calls - 1)` with so many in flight.
template <class Make>
double rate_of(std::int64_t calls, int in_flight, Make make) {
  std::atomic<std::int64_t> begun = 0, failures = 0, lanes = in_flight;
  std::string problem;
  std::promise<void> ended;
  const std::function<void()> next = [&] {
    if (const auto number = begun++; number < calls)
      make(number).then([&](const auto& reply) {
        if (!reply && failures++ == 0) problem = reply.error().describe();
        next();
      });
    else if (--lanes == 0)
      std::exchange(ended, {}).set_value();
  };
  const auto end = ended.get_future();
  const auto began = runtime::now();
  for (int i = 0; i < in_flight; ++i) next();
  end.wait();
  if (!problem.empty()) throw std::runtime_error(problem);
  return static_cast<double>(calls) / to_seconds(runtime::now() - began);
}

std::int64_t one_of(std::uint64_t keys, std::integral auto number) {
  return static_cast<std::int64_t>(mix(static_cast<std::uint64_t>(number)) % keys);
}

void compare_calls(const keepers& it, std::uint64_t keys, const char* where) {
  std::vector<double> rates, ratios;
  for (int round = 0; round < rounds; ++round) {
    const auto usual = rate_of(200'000, 64, [&](auto i) { return it.ordinary.get(i); });
    rates.push_back(
        rate_of(200'000, 64, [&](auto i) { return it.cells.get(one_of(keys, i + 200'000 * round)); }));
    ratios.push_back(rates.back() / usual);
  }
  std::printf("calls to %s live actors %s: %.0f/s, %.0f%% of ordinary calls\n", std::to_string(keys).c_str(),
              where, median(rates), 100 * median(ratios));
}

void measure_calls() {
  compare_calls(keepers(1), 1000, "on the pool");
  compare_calls(keepers(1, {"--event-loop"}), 1000, "on the event loop");
  compare_calls(keepers(1, {"--leases"}), 1000, "on the pool, with leases");
}

void measure_memory() {
  const keepers it(1);
  const auto before = it.resident_bytes();
  rate_of(1'000'000, 256, [&](auto i) { return it.cells.set(i, 1); });
  const auto live = it.count(&admin::ActorTotals::Reader::getLive);
  std::printf("%.0f live actors in one node: %.0f bytes each, with their states\n", live,
              (it.resident_bytes() - before) / live);
  compare_calls(it, 1'000'000, "on the pool");
}

/// How much longer a first call takes than a second one, in us.
template <class Client>
double activation_of(const Client& actors) {
  std::vector<double> more;
  for (int round = 0; round < rounds; ++round) {
    const auto each_once = [&] {
      return 1e6 / rate_of(3000, 1, [&](auto i) { return actors.get(i * 31 + round); });
    };
    const auto first = each_once();
    more.push_back(first - each_once());
  }
  return median(more);
}

void measure_activation() {
  keepers it(1);
  rate_of(100'000, 256, [&](auto i) { return it.cells.set(i, 1); });
  must(it.cluster->restart("keeper-1"));
  std::this_thread::sleep_for(2s);
  std::printf("activation without a state: %.1f us\n", activation_of(it.stateless));
  std::printf("activation from SQLite: %.1f us\n", activation_of(it.cells));
}

/// Rows a second by the store's statement, of which 64 are in flight on so many connections.
double pgbench(const test::postgres_fixture& server, int connections, int round) {
  const auto rows = 64 / connections;
  const auto alike = [&](const std::string& value) {
    return "array_fill(" + value + ", '{" + std::to_string(rows) + "}')";
  };
  std::ofstream script(server.host() + "/save.sql");
  // Each client goes through rows of its own, again and again.
  script << "\\set first (:done % 156) * 64 + :client_id * " << rows << "\n\\set version :done / 156 + 1\n"
         << "\\set done :done + 1\nINSERT INTO troupe_rows AS kept SELECT * FROM unnest("
         << alike("'pgbench" + std::to_string(100 * round + rows) + "'::text") << ", ARRAY[";
  for (int i = 0; i < rows; ++i) script << (i > 0 ? ", " : "") << "int8send(:first::bigint + " << i << ")";
  script << "], " << alike(":version::bigint") << ", " << alike("0::bigint") << ", " << alike("0::bigint")
         << ", " << alike("'" + std::string(56, 'x') + "'::bytea")
         << ") ORDER BY 1, 2 ON CONFLICT (service, key) DO UPDATE SET "
         << "version = excluded.version, due = excluded.due, bytes = excluded.bytes "
         << "WHERE kept.version = excluded.version - 1 RETURNING service, key\n";
  script.close();
  const auto said = server.run("pgbench -n -M prepared -T 2 -D done=0 -f save.sql -c " +
                               std::to_string(connections) + " '" + server.uri() + "'");
  return rows * std::stod(said.substr(said.find("tps = ") + 6));
}

/// The same by the store alone, without calls and actors.
double saves_alone(const test::postgres_fixture& server, int round) {
  struct save {
    storage::store& to;
    storage::row next;
    void then(storage::callback<storage::save_result> told) { to.save(std::move(next), std::move(told)); }
  };
  const auto store = open_store(server.uri());
  const auto save_all = [&](std::uint64_t version) {
    return rate_of(10'000, 64, [&](auto i) {
      return save{*store, {"alone", std::to_string(i), version, 0, 0, std::string(56, 'x')}};
    });
  };
  std::vector<double> rates;
  for (std::uint64_t i = 1; i <= 10; ++i)
    rates.push_back(save_all(10 * static_cast<std::uint64_t>(round) + i));
  return median(rates);
}

void measure_saves() {
  for (const auto store : {kept_in::sqlite, kept_in::postgres}) {
    const keepers it(1, {}, store);
    std::vector<double> own, alone, single, batched;
    for (int round = 0; round < 5; ++round) {
      own.push_back(rate_of(50'000, 64, [&](auto i) {
        return it.cells.set(one_of(10'000, i), static_cast<std::uint64_t>(i + round));
      }));
      if (!it.postgres) continue;
      alone.push_back(saves_alone(*it.postgres, round));
      single.push_back(pgbench(*it.postgres, 64, round));
      batched.push_back(pgbench(*it.postgres, 2, round));
    }
    std::printf("calls that save, 64 in flight, %s: %.0f/s\n", it.postgres ? "PostgreSQL" : "SQLite",
                median(own));
    if (it.postgres)
      std::printf(
          "  rows/s: %.0f by the store alone; by pgbench %.0f with 64 clients, %.0f with 2 of 32 rows\n",
          median(alone), median(single), median(batched));
  }
}

void measure_join() {
  constexpr int actors = 100'000;
  keepers it(4);
  rate_of(actors, 256, [&](auto i) { return it.cells.set(i, 1); });
  load::steady_load calls(2000, [&](std::uint64_t i, load::steady_load::done done) {
    if (i % 10 == 0) return it.cells.set(one_of(actors, i), i).then(load::tell(std::move(done)));
    it.cells.get(one_of(actors, i)).then(load::tell(std::move(done)));
  });
  std::this_thread::sleep_for(8s);
  const auto joined = runtime::now();
  must(it.cluster->add("keeper"));
  std::this_thread::sleep_for(6s);
  const auto moved = it.count(&admin::ActorTotals::Reader::getHandoffs);
  std::this_thread::sleep_for(2s);
  calls.stop_sending();
  calls.drained(20s);
  std::printf(
      "a fifth node: %.0f of %d actors moved within 6 s, %.0f later; %s calls failed; p99 %s before, %s "
      "meanwhile\n",
      moved, actors, it.count(&admin::ActorTotals::Reader::getHandoffs) - moved,
      std::to_string(calls.records().failed()).c_str(),
      format_duration(calls.records().over(joined - 6s, joined).p99).c_str(),
      format_duration(calls.records().over(joined, joined + 6s).p99).c_str());
}

/// Waits until any of the others holds it for dead.
time_point death_known(const keepers& it, const std::string& victim) {
  for (const auto members = it.caller->members();; std::this_thread::sleep_for(5ms))
    for (const auto& asked : members) {
      if (asked.name == victim) continue;
      const auto told = it.caller->client<admin::Admin>().members().to_node(asked.id.node).wait();
      for (const auto each : told.value().getMembers())
        if (each.getName().cStr() == victim && each.getState() == "dead") return runtime::now();
    }
}

void measure_kill() {
  for (const auto* const leases : {"--leases=false", "--leases=true"}) {
    keepers it(4, {leases});
    rate_of(4000, 64, [&](auto i) { return it.cells.set(i, 1); });
    std::vector<std::int64_t> its_keys;
    for (int key = 0; key < 4000; ++key)
      if (const auto told = it.cells.get(key).wait(); told.value().getNode() == "keeper-2")
        its_keys.push_back(key);
    const auto killed = runtime::now();
    must(it.cluster->kill("keeper-2", SIGKILL));
    auto known = std::async(std::launch::async, [&] { return death_known(it, "keeper-2"); });
    const auto count = static_cast<int>(its_keys.size());
    rate_of(count, count, [&](auto i) { return it.cells.get(its_keys[static_cast<std::size_t>(i)]); });
    const auto answered = runtime::now(), since = known.get();
    std::printf("a kill (%s): known after %s; %s later the last of its %d actors has answered\n", leases,
                format_duration(since - killed).c_str(), format_duration(answered - since).c_str(), count);
  }
}

}  // namespace

int main(int argc, char** argv) {
  const std::map<std::string, void (*)()> parts{
      {"calls", measure_calls}, {"memory", measure_memory}, {"activation", measure_activation},
      {"saves", measure_saves}, {"join", measure_join},     {"kill", measure_kill}};
  std::vector<std::string> wanted;
  for (const auto& [name, measure] : parts) wanted.push_back(name);
  CLI::App parser("Measures virtual actors.");
  parser.add_option("PART", wanted, "all unless said")->check(CLI::IsMember(parts));
  CLI11_PARSE(parser, argc, argv);
  std::puts("Transport: Unix sockets, between nodes and from both Troupe and pgbench to PostgreSQL");
  try {
    for (const auto& name : wanted) parts.at(name)(), std::fflush(stdout);
  } catch (const std::exception& problem) {
    return std::fprintf(stderr, "bench_actors: %s\n", problem.what()), 1;
  }
}
