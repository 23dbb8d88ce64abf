// Eight nodes whose clocks differ are killed, frozen, drained and cut off at random, up to three at once.
// Meanwhile registers are read and written, whose histories must be linearizable; and the tellers of
// examples/bank move money, which must be there at each audit, and in the end where their answers say.
#include <array>
#include <atomic>
#include <cstdio>
#include <future>
#include <load_generator/steady_load.hpp>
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

constexpr unsigned nodes = 8;

/// Calls the registers of one service, and keeps what it sees.
class register_watch {
 public:
  register_watch(const node& by, const std::string& service, bool reads)
      : service_(service), cells_(by.client<cells::Cell>(service)), reads_(reads) {}

  bool holds() {
    calls_.stop_sending();
    calls_.drained(30s);
    std::size_t violated = 0;
    for (const auto& each : histories_)
      if (const auto why = test::violation_in(each); !why.empty()) ++violated, std::puts(why.c_str());
    const auto all = calls_.records().over({}, runtime::now());
    std::printf(
        "%s: %lu calls, %lu without an answer (%lu of them reads); %zu of %zu histories are not "
        "linearizable\n",
        service_.c_str(), all.calls, all.failed, failed_reads_, violated, histories_.size());
    if (failed_reads_ > 0) std::printf("the first such read:\n%s\n", first_failed_read_.c_str());
    return violated == 0 && all.failed < all.calls / 10;
  }

 private:
  void call(std::uint64_t number, const load::steady_load::done& done) {
    const auto key = static_cast<std::uint32_t>(mix(number) % histories_.size());
    const test::operation begun{.began = runtime::now(), .wrote = reads_ && number % 2 == 0 ? 0 : number + 1};
    const auto note = [=, this](const auto& reply, std::uint64_t saw) {
      histories_[key].push_back({begun.began, reply ? runtime::now() : never, saw, begun.wrote});
      if (!reply && begun.wrote == 0 && failed_reads_++ == 0) first_failed_read_ = reply.error().explain();
      load::tell(done)(reply);
    };
    if (begun.wrote == 0)
      cells_.get(key).then([note](const auto& reply) { note(reply, reply ? reply->getValue() : 0); });
    else
      cells_.swap(key, begun.wrote).then([note](const auto& reply) {
        note(reply, reply ? reply->getBefore() : 0);
      });
  }

  std::string service_;
  client<cells::Cell> cells_;
  bool reads_;
  // On the event loop's thread, until all calls have ended:
  std::array<std::vector<test::operation>, 64> histories_;
  std::uint64_t failed_reads_ = 0;
  std::string first_failed_read_;
  load::steady_load calls_{200, [this](auto number, const auto& done) { call(number, done); }};
};

/// Customers, who keep their own books, and an auditor.
class bank_watch {
 public:
  explicit bank_watch(const node& by) : by_(by) {
    for (auto& balance : balances_) {
      names_.push_back("account " + std::to_string(names_.size()));
      const auto opened = by.client<bank::Account>().open(names_.back(), 1000).wait();
      balance = opened.value().getBalance();
    }
    for (unsigned i = 0; i < 8; ++i)
      people_.emplace_back([this, i](const std::stop_token& end) { transfer(i, end); });
    people_.emplace_back([this](const std::stop_token& end) { keep_auditing(end); });
  }

  bool holds() {
    people_.clear();
    unsigned wrong = 0;
    for (std::size_t i = 0; i < names_.size(); ++i) {
      const auto told = by_.client<bank::Account>().statement(names_[i]).wait();
      wrong += told.value().getState().getBalance() != balances_[i];
    }
    std::printf("bank: %u transfers; %u of %u audits missed money; %u of %zu balances are wrong\n",
                transfers_.load(), bad_audits_, audits_, wrong, names_.size());
    return wrong == 0 && bad_audits_ == 0 && audits_ > 0;
  }

 private:
  void transfer(unsigned customer, const std::stop_token& end) {
    random_source random(customer);
    for (std::uint64_t number = 1; !end.stop_requested(); ++number, ++transfers_) {
      const auto from = random.below(accounts), to = (from + 1 + random.below(accounts - 1)) % accounts;
      const auto cents = 1 + random.below(500);
      const auto order = [&](bank::Teller::TransferParams::Builder params) {
        params.setTeller("teller " + std::to_string(customer));
        params.initOrder().setNumber(number);
        params.getOrder().setFrom(names_[from]);
        params.getOrder().setTo(names_[to]);
        params.getOrder().setCents(cents);
      };
      for (int tries = 0; tries < 100; ++tries) {
        std::this_thread::sleep_for(20ms * (1 + tries));
        const auto told = by_.client<bank::Teller>().transfer(order).wait();
        if (told && told->getPaid()) balances_[from] -= cents, balances_[to] += cents;
        if (told) break;
      }
    }
  }

  void keep_auditing(const std::stop_token& end) {
    for (; !end.stop_requested(); std::this_thread::sleep_for(500ms)) try {
        bad_audits_ += audit(by_, names_).there != 1000 * accounts;
        ++audits_;
      } catch (const call_failed&) {  // it has counted nothing
      }
  }

  static constexpr std::uint32_t accounts = 20;
  const node& by_;
  std::vector<std::string> names_;
  std::array<std::atomic<std::int64_t>, accounts> balances_;
  std::atomic<unsigned> transfers_ = 0;
  unsigned audits_ = 0, bad_audits_ = 0;
  std::vector<std::jthread> people_;
};

enum class fault : std::uint8_t { killed, frozen, drained, cut_off };

/// Gives what ends it.
std::function<void()> begin(fault what, const local::node_status& of, local::local_cluster& in,
                            const load_balancing::network_namespace& network) {
  const auto port = parse_endpoint(of.address)->port;
  if (what == fault::cut_off)
    return must(network.cut(port)), [&network, port] { must(network.restore(port)); };
  if (what == fault::frozen) return must(in.pause(of.name)), [&in, of] { must(in.resume(of.name)); };
  must(in.kill(of.name, what == fault::killed ? SIGKILL : SIGTERM));
  return [&in, of] { must(in.restart(of.name)); };
}

void inject_faults(local::local_cluster& in, const load_balancing::network_namespace& network, duration time,
                   std::uint64_t seed) {
  random_source random(seed);
  const auto pause = [&](double most) { std::this_thread::sleep_for(from_seconds(random.between(0, most))); };
  std::array<unsigned, 4> counted{};
  for (const auto end = runtime::now() + time; runtime::now() < end; pause(5)) {
    auto victims = in.nodes();
    random.sample(victims, 1 + random.below(3));
    std::map<fault, std::vector<std::function<void()>>> endings;
    for (const auto& each : victims) {
      const auto what = random.below(counted.size());
      ++counted[what];
      endings[static_cast<fault>(what)].push_back(begin(static_cast<fault>(what), each, in, network));
      pause(.5);
    }
    pause(6);
    // The frozen first: one may have SQLite's lock, without which no other starts.
    for (const auto what : {fault::frozen, fault::killed, fault::cut_off, fault::drained})
      for (const auto& ending : endings[what]) ending(), pause(.5);
  }
  std::printf("%u killed, %u frozen, %u drained, %u cut off\n", counted[0], counted[1], counted[2],
              counted[3]);
}

/// As skewed_clock.cpp has it.
std::vector<local::node_group> skewed_nodes() {
  std::vector<local::node_group> all;
  for (unsigned i = 0; i < nodes; ++i)
    all.push_back({"branch" + std::to_string(i),
                   "chaos_actors_server",
                   1,
                   {"--connections.unix-sockets", "false"},
                   {"CLOCK_SKEW=" + std::to_string(i)}});
  return all;
}

}  // namespace

int main(int argc, char** argv) {
  double minutes = 1;
  std::uint64_t seed = 1;
  bool on_postgres = false;
  CLI::App parser(
      "Kills, freezes, drains and cuts off nodes with virtual actors. Exit code 0: nothing was lost.");
  parser.add_option("--minutes", minutes, "how long")->check(CLI::Range(.05, 600.))->capture_default_str();
  parser.add_option("--seed", seed, "of what happens")->capture_default_str();
  parser.add_flag("--postgres", on_postgres, "else the store is SQLite");
  CLI11_PARSE(parser, argc, argv);
  try {
    const auto network = must(load_balancing::network_namespace::enter());
    fixture it(skewed_nodes(), on_postgres ? kept_in::postgres : kept_in::sqlite);
    register_watch leased(*it.caller, "test.Cell", true), fenced(*it.caller, "test.Fenced", false);
    bank_watch bank(*it.caller);
    inject_faults(*it.cluster, network, from_seconds(60 * minutes), seed);
    const bool held = std::min({leased.holds(), fenced.holds(), bank.holds()});
    std::puts(held ? "It held." : "It did not hold.");
    return held ? 0 : 1;
  } catch (const std::exception& problem) {
    return std::fprintf(stderr, "chaos_actors: %s\n", problem.what()), 2;
  }
}
