// Gossip delay benchmark. Gossip shares the event loop with services, so a busy node could acknowledge pings
// late. This program measures the ping round-trip time of a node, first idle and then saturated with calls.
//
//   tools/dev/bench gossip_delay --seconds 20
//
// The pings are real membership packets, sent about every 5 ms from a node ID that is not a member. The calls
// come from a closed-loop load in this process.
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <load/generator.hpp>
#include <local_cluster/local_cluster.hpp>
#include <local_cluster/readiness.hpp>
#include <string>
#include <thread>

#include <CLI/CLI.hpp>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "actors/clock.hpp"
#include "hello.troupe.hpp"
#include "membership/codec/gossip_codec.hpp"
#include "net/socket.hpp"

namespace {

using namespace std::chrono_literals;
using namespace troupe;

constexpr duration ping_interval = 5ms;
constexpr duration warm_up = 1s;
constexpr int ack_timeout_ms = 1000;

struct ping_results {
  load::histogram round_trips;
  std::size_t timeouts = 0;
};

// Pings `target` for `length`. Each ping waits for its ack or a timeout before the next one is sent.
ping_results ping(const member_info& target, const std::string& cluster, duration length) {
  const net::owned_fd socket(::socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  const auto hash = membership::cluster_hash(cluster);
  const auto address = net::to_socket_address(target.address);
  membership::packet request;
  request.kind = membership::packet_kind::ping;
  request.from = {node_id_of(cluster, "a passer-by"), epoch{1}};
  request.target = request.receiver = target.id;
  ping_results results;
  for (const auto end = runtime::now() + length; runtime::now() < end;) {
    ++request.sequence;
    const auto bytes = membership::encode(request, hash);
    const auto send_time = runtime::now();
    (void)::sendto(socket.get(), bytes.data(), bytes.size(), 0, address.get(), address.size);
    pollfd readable{socket.get(), POLLIN, 0};
    bool acked = false;
    while (!acked && ::poll(&readable, 1, ack_timeout_ms) > 0) {
      std::byte buffer[2048];
      const auto count = ::recv(socket.get(), buffer, sizeof buffer, 0);
      const auto now = runtime::now();
      if (count <= 0) break;
      const auto reply = membership::decode_packet({buffer, static_cast<std::size_t>(count)}, hash);
      acked = reply && reply->kind == membership::packet_kind::ack && reply->sequence == request.sequence;
      if (acked) results.round_trips.add(now - send_time);
    }
    results.timeouts += acked ? 0 : 1;
    std::this_thread::sleep_for(ping_interval);
  }
  return results;
}

void print(const char* label, const ping_results& results, double calls_per_second) {
  std::printf("%-8s %10.0f %8zu %10zu %10s %10s %10s %10s\n", label, calls_per_second,
              results.round_trips.count(), results.timeouts,
              format_duration(results.round_trips.quantile(.5)).c_str(),
              format_duration(results.round_trips.quantile(.99)).c_str(),
              format_duration(results.round_trips.quantile(.999)).c_str(),
              format_duration(results.round_trips.quantile(1)).c_str());
}

int run(int seconds, unsigned concurrency) {
  auto file = local::read_cluster_file(TROUPE_HELLO_EXAMPLE);
  if (!file) return std::fprintf(stderr, "%s\n", file.error().message.c_str()), 1;
  file->insecure = true;  // The pings are not encrypted.
  for (auto& group : file->groups) group.replicas = 1;
  const auto directory =
      std::filesystem::temp_directory_path() / ("troupe-bench-gossip-delay-" + std::to_string(::getpid()));
  auto cluster = local::start_ready(*file, directory);
  if (!cluster) return std::fprintf(stderr, "%s\n", cluster.error().message.c_str()), 1;
  auto caller = local::observe(*cluster);
  if (!caller) return std::fprintf(stderr, "%s\n", caller.error().message.c_str()), 1;
  const auto members = caller->members();
  const auto length = std::chrono::seconds(seconds);
  std::puts("Transport: Unix sockets for calls, UDP over loopback for gossip; no encryption");
  std::printf("%-8s %10s %8s %10s %10s %10s %10s %10s\n", "", "calls/s", "acks", "timeouts", "p50", "p99",
              "p99.9", "max");
  print("idle", ping(members.front(), cluster->name(), length), 0);
  {
    const auto greeter = caller->client<hello::Greeter>();
    load::generator calls({.max_in_flight = concurrency, .warm_up = warm_up},
                          [&](auto, auto done) { greeter.greet("ann").then(done); });
    std::this_thread::sleep_for(warm_up);
    const auto results = ping(members.front(), cluster->name(), length);
    const auto totals = calls.finish().all;
    print("busy", results, static_cast<double>(totals.calls - totals.errors) / seconds);
    if (totals.errors > 0) std::printf("%llu calls failed\n", static_cast<unsigned long long>(totals.errors));
  }
  (void)cluster->down();
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App parser(
      "Measure a node's gossip ping latency while it is idle and while it is saturated with calls.");
  int seconds = 20;
  unsigned concurrency = 256;
  parser.add_option("--seconds", seconds, "duration of the idle phase and of the busy phase")
      ->check(CLI::Range(1, 600))
      ->capture_default_str();
  parser.add_option("--concurrency", concurrency, "calls in flight during the busy phase")
      ->check(CLI::Range(1, 10'000))
      ->capture_default_str();
  CLI11_PARSE(parser, argc, argv);
  return run(seconds, concurrency);
}
