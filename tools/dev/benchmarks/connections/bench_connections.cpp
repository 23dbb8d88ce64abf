// Connection storm benchmark. It measures how existing callers are affected when a node accepts many
// connections at once, as it does after a restart. One replica of examples/hello serves a steady load while
// this program opens 1,000 connections to it.
//
//   tools/dev/bench connections --connections 1000 --certificates
#include <cstdio>
#include <filesystem>
#include <functional>
#include <future>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include <CLI/CLI.hpp>
#include <unistd.h>

#include "hello.troupe.hpp"
#include "net/connector.hpp"
#include "net/security/keyring_file.hpp"
#include "net/tls.hpp"
#include "runtime/actor_runtime.hpp"
#include "runtime/clock.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

/// Opens many connections to one node at once and performs the handshake on each.
class connection_storm final : net::connection::owner {
 public:
  connection_storm(const local::local_cluster& target, std::size_t connection_count)
      : keys_(security::read_keyring_file(target.keyring()).value()),
        credentials_(target.certificate().empty()
                         ? std::nullopt
                         : std::optional(security::read_credentials({target.certificate()}).value())),
        tls_(keys_, credentials_),
        connector_(
            runtime_.loop(), {},
            [this](int fd, net::side side, const endpoint& peer) { return tls_.connect(fd, side, peer); }),
        cluster_(target.name()),
        address_(parse_endpoint(target.addresses().front()).value()),
        connection_count_(connection_count) {}
  ~connection_storm() override {
    std::promise<void> disposed;
    runtime_.loop().post([&] {
      for (auto& connection : connections_) {
        connection->close("benchmark finished");
        runtime_.loop().dispose(std::move(connection));
      }
      runtime_.loop().post([&] { disposed.set_value(); });
    });
    disposed.get_future().wait();
  }

  /// Opens the connections, waits for all handshakes, and returns the elapsed time. Returns an error if a
  /// connection cannot be opened or closes early.
  result<duration> connect_all() {
    const auto start = runtime::now();
    runtime_.loop().post([this] {
      for (std::size_t i = 0; i < connection_count_; ++i) {
        auto dialed = connector_.dial(address_, *this);
        if (!dialed) return completion_.set_value(dialed.error());
        connections_.push_back(std::move(*dialed));
        connections_.back()->tag = i + 1;
        connections_.back()->start();
      }
    });
    const auto outcome = completion_.get_future().get();
    if (!outcome) return outcome.error();
    return runtime::now() - start;
  }

 private:
  void on_open(net::connection& connection) override {
    const auto name = std::to_string(connection.tag);
    const auto id = wire::observer_id_of(cluster_, name, credentials_ ? &credentials_->subject : nullptr);
    const wire::hello hello_message{.cluster = cluster_, .from = {id, {1}}, .name = name};
    (void)connection.send(wire::handshake_frame(hello_message), net::connection::when_full::append);
  }
  void on_frames(net::connection&, std::vector<wire::frame>& frames) override {
    handshake_count_ += frames.size();
    if (handshake_count_ == connection_count_) completion_.set_value({});
  }
  void on_closed(net::connection&, const std::string& reason) override {
    if (handshake_count_ < connection_count_ && !std::exchange(failed_, true))
      completion_.set_value(error{code::unavailable, reason});
  }
  void on_congestion(net::connection&, congestion) override {}

  runtime::actor_runtime runtime_;
  security::keyring keys_;
  std::optional<security::credentials> credentials_;
  net::tls tls_;
  net::connector connector_;
  std::string cluster_;
  endpoint address_;
  std::size_t connection_count_, handshake_count_ = 0;
  bool failed_ = false;
  std::vector<std::unique_ptr<net::connection>> connections_;
  std::promise<result<void>> completion_;
};

struct settings {
  std::size_t connections = 1000;
  double rate = 2000;
  unsigned rounds = 5;
  bool certificates = false;
};

result<void> run_round(const settings& config, const std::filesystem::path& directory) {
  auto file = local::read_cluster_file(TROUPE_HELLO_EXAMPLE);
  if (!file) return file.error();
  for (auto& group : file->groups) group.replicas = 1;
  file->certificates = config.certificates;
  auto cluster = local::start_ready(*file, directory);
  if (!cluster) return cluster.error();
  auto caller = local::observe(*cluster);
  if (!caller) return caller.error();
  const auto greeter = caller->client<hello::Greeter>();
  load::generator load(load::steady_rate(config.rate),
                       [&greeter](auto, auto done) { greeter.greet("ann").then(done); });
  std::this_thread::sleep_for(1s);
  const auto storm_start = runtime::now();
  connection_storm storm(*cluster, config.connections);
  const auto elapsed = storm.connect_all();
  const auto storm_end = runtime::now();
  std::this_thread::sleep_for(200ms);
  load.finish(5s);
  if (!elapsed) return elapsed.error();
  const auto before = load.summarize(storm_start - 500ms, storm_start);
  const auto during = load.summarize(storm_start, storm_end);
  std::printf("%9s  %10s %10s  %10s %10s  %llu\n", format_duration(*elapsed).c_str(),
              format_duration(before.p99).c_str(), format_duration(before.max_latency).c_str(),
              format_duration(during.p99).c_str(), format_duration(during.max_latency).c_str(),
              static_cast<unsigned long long>(load.totals().errors));
  return {};
}

}  // namespace

int main(int argc, char** argv) {
  settings config;
  CLI::App app(
      "Open many connections to a node at once. Measure the time until all are established, and the latency "
      "of concurrent calls.");
  app.add_option("--connections", config.connections, "number of connections to open")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  app.add_option("--rate", config.rate, "background load, in calls per second")->capture_default_str();
  app.add_option("--rounds", config.rounds, "number of rounds")->capture_default_str();
  app.add_flag("--certificates", config.certificates,
               "authenticate with certificates instead of the cluster key");
  CLI11_PARSE(app, argc, argv);
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-connections-" + std::to_string(::getpid()));
  std::puts("Transport: Unix sockets");
  std::printf("%9s  %10s %10s  %10s %10s  %s\n", "elapsed", "p99 before", "max before", "p99 during",
              "max during", "failed calls");
  for (unsigned i = 0; i < config.rounds; ++i)
    if (const auto outcome = run_round(config, directory); !outcome)
      return std::fprintf(stderr, "bench_connections: %s\n", outcome.error().message.c_str()), 1;
  return 0;
}
