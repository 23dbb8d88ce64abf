// Whatever can happen to replicas, at random and all the time, under two callers and readers of streams: an
// idempotent call must not fail while a healthy replica is there, no non-idempotent one may be executed
// twice, and of a stream each item comes once, in either direction.
//
//   tools/bench chaos --minutes 20 --seed 7
//
// Five replicas, of which at most three are in trouble, or just back from one, at once: killed, frozen, 20
// times slower, restarted, or cut off (which takes root). The seed gives what happens, and when; what the
// machine makes of it differs from run to run.
#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>
#include <vector>

#include <CLI/CLI.hpp>
#include <signal.h>
#include <unistd.h>

#include <troupe/base/random.hpp>

#include "caller.hpp"
#include "network_namespace.hpp"
#include "runtime/clock.hpp"
#include "stream_watch.hpp"
#include "upload_watch.hpp"

namespace {

using namespace troupe;
using namespace troupe::load_balancing;

constexpr unsigned replicas = 5;
constexpr std::size_t active_faults_max = 3;
constexpr duration comes_back_within = 2s;  // a program that starts, or one that others have held for dead

enum class fault : std::uint8_t { killed, frozen, slow, restarted, cut_off };
constexpr std::array names = {"killed", "frozen", "slow", "restarted", "cut off"};

struct settings {
  double minutes = 1;
  std::uint64_t seed = 1;
  load_plan load{.per_second = 800};
  unsigned streams = 50;
  std::uint32_t items = 100;  // of each, a second
  unsigned uploads = 8;
  const network_namespace* network = nullptr;  // none: nobody is cut off
};

/// The replicas, and who of them is in trouble until when.
class chaos {
 public:
  chaos(local::local_cluster& cluster, node& control, const settings& how)
      : cluster_(cluster), control_(control), network_(how.network), random_(how.seed) {}

  /// One fault more, or one that ends; then a while of nothing.
  result<void> step() {
    const auto now = runtime::now();
    std::erase_if(active_faults_,
                  [now](const active_fault& each) { return each.comes_back && each.until <= now; });
    for (active_fault& each : active_faults_) {
      if (each.until > now) continue;
      each.comes_back = true;
      each.until = now + comes_back_within;
      return end(each);
    }
    if (active_faults_.size() < active_faults_max && random_.below(3) > 0) return begin(now);
    std::this_thread::sleep_for(100ms);
    return {};
  }
  result<void> end_all() {
    for (; !active_faults_.empty(); active_faults_.pop_back())
      if (!active_faults_.back().comes_back)
        if (auto ended = end(active_faults_.back()); !ended) return ended;
    return {};
  }
  const std::array<unsigned, names.size()>& counted() const { return counted_; }

 private:
  struct active_fault {
    std::string who;
    fault what;
    time_point until;
    bool comes_back = false;  // it is over, and who had it is not as before yet
  };

  result<void> begin(time_point now) {
    const auto who = "worker-" + std::to_string(1 + random_.below(replicas));
    const auto same = [&](const active_fault& each) { return each.who == who; };
    if (std::any_of(active_faults_.begin(), active_faults_.end(), same)) return {};
    const auto what = static_cast<fault>(random_.below(names.size() - (network_ == nullptr)));
    ++counted_[static_cast<std::size_t>(what)];
    const auto until = now + from_seconds(random_.between(.2, 4));
    switch (what) {
      case fault::killed:
        active_faults_.push_back({who, what, until});
        return cluster_.kill(who, SIGKILL);
      case fault::frozen:
        active_faults_.push_back({who, what, until});
        return cluster_.pause(who);
      case fault::slow:
        active_faults_.push_back({who, what, until});
        return behave(who, 20);
      case fault::restarted:
        active_faults_.push_back({who, what, now + comes_back_within, true});
        return start_again(who);
      case fault::cut_off:
        active_faults_.push_back({who, what, until});
        return network_->cut(port_of(who));
    }
    return {};
  }

  result<void> end(const active_fault& what) {
    switch (what.what) {
      case fault::killed:
        return start_again(what.who);
      case fault::frozen:
        return cluster_.resume(what.who);
      case fault::slow:
        return behave(what.who, 1);
      case fault::cut_off:
        return network_->restore(port_of(what.who));
      case fault::restarted:
        break;
    }
    return {};
  }

  std::uint16_t port_of(const std::string& who) const {
    return parse_endpoint(cluster_.find(who)->address)->port;
  }

  result<void> start_again(const std::string& who) {
    const auto started = cluster_.restart(who);
    return started ? result<void>{} : started.error();
  }
  /// That it does not answer is what may happen here.
  result<void> behave(const std::string& who, double slowness) {
    (void)control_.client<bench::Work>()
        .behave(slowness, false)
        .to_node(node_id_of(cluster_.name(), who))
        .timeout(300ms)
        .wait();
    return {};
  }

  local::local_cluster& cluster_;
  node& control_;
  const network_namespace* network_;
  random_source random_;
  std::vector<active_fault> active_faults_;
  std::array<unsigned, names.size()> counted_{};
};

void print(const stream_watch::outcome& read, unsigned streams) {
  std::printf("%-10s %9llu items of %u, %llu out of place, %u broken, longest gap %s\n", "streams",
              static_cast<unsigned long long>(read.items), streams,
              static_cast<unsigned long long>(read.misplaced), read.broken,
              format_duration(read.longest_gap).c_str());
  if (read.broken > 0) std::printf("\nthe first stream that broke:\n%s\n\n", read.first_problem.c_str());
}

void print(const upload_watch::outcome& sent) {
  std::printf("%-10s %9llu, %llu failed, %llu answered wrongly\n", "uploads",
              static_cast<unsigned long long>(sent.uploads), static_cast<unsigned long long>(sent.failed),
              static_cast<unsigned long long>(sent.wrong));
  if (sent.failed > 0) std::printf("\nthe first upload that failed:\n%s\n\n", sent.first_problem.c_str());
}

std::filesystem::path server_program() {
  return std::filesystem::read_symlink("/proc/self/exe").parent_path() / "bench_load_balancing_server";
}

result<bool> run(const settings& how, const std::filesystem::path& folder) {
  const auto executed_in = folder / "executions";
  std::filesystem::create_directories(executed_in);
  const auto program = server_program();
  // Who is cut off is so by his port: everything has to go there.
  const std::vector<std::string> arguments = {"--executions", executed_in.string(),
                                              "--connections.unix-sockets=false"};
  const local::cluster_file plan{"chaos", {{"worker", program, replicas, arguments}}, {}};
  auto cluster = local::start_ready(plan, folder / "cluster");
  if (!cluster) return cluster.error();
  auto control = local::observe(*cluster);
  if (!control) return control.error();
  std::array<std::unique_ptr<caller>, 2> callers;
  for (const auto calls : {kind::idempotent, kind::non_idempotent}) {
    const auto nth = static_cast<slice_id>(calls);
    auto made = caller::begin(*cluster, balancing::policy_kind::dynamic_score, calls, how.load,
                              {2 * nth, 2 * nth + 1});
    if (!made) return made.error();
    callers[nth] = std::move(*made);
  }
  std::this_thread::sleep_for(1s);
  for (auto& each : callers)
    if (const auto started = each->start_measuring(); !started) return started.error();
  stream_watch streams(*control, how.streams, how.items);
  upload_watch uploads(*control, how.uploads);
  chaos it(*cluster, *control, how);
  for (const auto end = runtime::now() + from_seconds(how.minutes * 60); runtime::now() < end;)
    if (const auto done = it.step(); !done) return done.error();
  const auto& read = streams.finish();
  const auto& sent = uploads.finish();
  for (auto& each : callers) each->stop_calling();
  std::array<caller::measurement, 2> measured;
  for (std::size_t i = 0; i < callers.size(); ++i) {
    auto seen = callers[i]->finish();
    if (!seen) return seen.error();
    measured[i] = std::move(*seen);
  }
  if (const auto ended = it.end_all(); !ended) return ended.error();
  (void)cluster->down();
  const auto executed = read_executions(executed_in);
  if (!executed) return executed.error();
  for (std::size_t i = 0; i < names.size(); ++i)
    std::printf("%s%u %s", i == 0 ? "" : ", ", it.counted()[i], names[i]);
  std::printf("\n");
  for (const auto calls : {kind::idempotent, kind::non_idempotent}) {
    const auto& seen = measured[static_cast<std::size_t>(calls)];
    std::printf("%-10s %9llu calls, %llu failed, p99 %s\n", std::string(to_string(calls)).c_str(),
                static_cast<unsigned long long>(seen.calls.calls),
                static_cast<unsigned long long>(seen.calls.failed), format_duration(seen.calls.p99).c_str());
  }
  print(read, how.streams);
  print(sent);
  const auto twice = executed->executed_again(2) + executed->executed_again(3);
  const auto& safe = measured[0];
  std::printf("%llu non-idempotent calls were executed twice\n", static_cast<unsigned long long>(twice));
  if (safe.calls.failed > 0)
    std::printf("\nthe first idempotent one that failed:\n%s\n", safe.first_failure.c_str());
  return safe.calls.failed == 0 && twice == 0 && read.misplaced == 0 && read.broken == 0 &&
         sent.failed == 0 && sent.wrong == 0;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Kills, freezes, slows, restarts and cuts off replicas at random, and says whether callers noticed.");
  settings how;
  parser.add_option("--minutes", how.minutes, "how long")
      ->check(CLI::Range(.05, 600.))
      ->capture_default_str();
  parser.add_option("--seed", how.seed, "of what happens")->capture_default_str();
  parser.add_option("--rate", how.load.per_second, "calls a second, of each of the two callers")
      ->check(CLI::Range(10., 20'000.))
      ->capture_default_str();
  parser.add_option("--streams", how.streams, "that are read meanwhile")
      ->check(CLI::Range(0, 1000))
      ->capture_default_str();
  parser.add_option("--item-rate", how.items, "a second, of each stream")
      ->check(CLI::Range(1, 100'000))
      ->capture_default_str();
  parser.add_option("--uploads", how.uploads, "that are sent at any time")
      ->check(CLI::Range(0, 1000))
      ->capture_default_str();
  parser.footer(
      "Exit code: 0 where no idempotent call or upload failed, no non-idempotent call was executed twice, "
      "and of no "
      "stream an item is missing.");
  CLI11_PARSE(parser, argc, argv);
  signal(SIGPIPE, SIG_IGN);
  const auto network = network_namespace::enter();
  if (network)
    how.network = &*network;
  else
    std::fprintf(stderr, "chaos: nobody is cut off. %s\n", network.error().message.c_str());
  const auto folder = std::filesystem::temp_directory_path() / ("troupe-chaos-" + std::to_string(::getpid()));
  const auto held = run(how, folder);
  std::error_code ignored;
  std::filesystem::remove_all(folder, ignored);
  if (!held) return std::fprintf(stderr, "chaos: %s\n", held.error().message.c_str()), 2;
  std::puts(*held ? "It held." : "It did not hold.");
  return *held ? 0 : 1;
}
