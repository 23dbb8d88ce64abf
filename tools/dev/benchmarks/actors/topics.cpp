#include "topics.hpp"

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <local_cluster/free_ports.hpp>
#include <local_cluster/process.hpp>
#include <thread>

#include <signal.h>

#include <troupe/topic.hpp>

#include "../echo/sockets.hpp"
#include "../process_cpu.hpp"
#include "fixture.hpp"

namespace troupe::actors_bench {
namespace {

using namespace std::chrono_literals;

constexpr int connections = 4, subscribers = 10'000, messages = 50;
const std::string payload = "!" + std::string(99, 'x');

/// Returns the CPU time of `server` for one delivery, in µs. `deliver` publishes one message and waits until
/// all subscribers have it.
double measure_delivery(pid_t server, auto deliver) {
  deliver();
  const double before = ::bench::process_cpu_seconds(server);
  for (int i = 0; i < messages; ++i) deliver();
  return 1e6 * (::bench::process_cpu_seconds(server) - before) / (messages * subscribers);
}

double measure_troupe() {
  const fixture testbed({{"keeper", "bench_actors_server", 1}}, store_kind::sqlite);
  std::atomic<int> delivered = 0;
  std::vector<node> readers;
  while (readers.size() < connections) {
    const auto& reader = readers.emplace_back(value_or_throw(local::observe(*testbed.cluster)));
    for (int i = 0; i < subscribers / connections; ++i)
      reader.client<topics::Topic>().subscribe("news").wait().for_each(
          [&](const topics::Message& message) { delivered += message.is_start ? 0 : 1; },
          [](const call_error*) {});
  }
  const topic<std::string> news(*testbed.caller, "news");
  return measure_delivery(testbed.cluster->nodes().front().process.pid, [&] {
    const int expected = delivered + subscribers;
    news.publish(payload).wait();
    while (delivered < expected) std::this_thread::sleep_for(1ms);
  });
}

void send_text(int socket, const std::string& text) {
  ::bench::send_all(socket, std::as_bytes(std::span(text)));
}

/// Reads from `socket` until `marker` has occurred `count` times.
void await_markers(int socket, char marker, std::ptrdiff_t count) {
  std::array<std::byte, 1 << 16> buffer{};
  while (count > 0) {
    const auto received = std::span(buffer).first(::bench::receive_some(socket, buffer));
    count -= std::ranges::count(received, static_cast<std::byte>(marker));
  }
}

double measure_nats() {
  const auto program = local::find_program("nats-server");
  if (!program) throw std::runtime_error("nats-server is not on the PATH; run tools/dev/bench actors");
  const auto port = std::to_string(value_or_throw(local::find_free_ports(1)).front());
  const auto server = value_or_throw(local::start_process({.program = *program,
                                                           .arguments = {"-a", "127.0.0.1", "-p", port},
                                                           .log = "/dev/null",
                                                           .lifetime = local::lifetime::bound}));
  std::this_thread::sleep_for(1s);
  std::array<int, connections> readers{};
  for (int& reader : readers) {
    reader = ::bench::connect_to("127.0.0.1:" + port);
    await_markers(reader, '\n', 1);  // INFO
    std::string commands = "CONNECT {\"verbose\":false}\r\n";
    for (int i = 0; i < subscribers / connections; ++i) commands += "SUB news " + std::to_string(i) + "\r\n";
    send_text(reader, commands + "PING\r\n");
    await_markers(reader, '\n', 1);  // PONG
  }
  const double cost = measure_delivery(server.pid, [&] {
    send_text(readers.front(), "PUB news " + std::to_string(payload.size()) + "\r\n" + payload + "\r\n");
    for (const int reader : readers) await_markers(reader, payload.front(), subscribers / connections);
  });
  for (const int reader : readers) ::close(reader);
  local::send_signal(server, SIGKILL);
  return cost;
}

}  // namespace

void measure_topics() {
  const double troupe_cost = measure_troupe(), nats_cost = measure_nats();
  std::printf(
      "server CPU time for a delivery to one of %d subscribers on %d connections: %.2f us; NATS %.2f us\n",
      subscribers, connections, troupe_cost, nats_cost);
}

}  // namespace troupe::actors_bench
