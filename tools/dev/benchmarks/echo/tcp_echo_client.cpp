// Raw TCP client of the echo benchmark. It pipelines its requests, and batches them into few writes.
#include <algorithm>
#include <deque>
#include <vector>

#include "measurement.hpp"
#include "sockets.hpp"
#include "tcp_echo.hpp"

namespace {

struct connection {
  bench::tcp_pipeline pipeline;
  std::deque<bench::ticket> tickets{};  // Of the calls in flight, oldest first.

  void start_call(bench::ticket ticket) {
    tickets.push_back(ticket);
    pipeline.queue_message();
  }
};

int connect_to_server(const bench::client_options& options) {
  const int fd = bench::connect_to(options.addresses.front());
  const bench::tcp_message_sizes sizes{options.request_bytes(), options.response_bytes()};
  bench::send_all(fd, std::as_bytes(std::span(&sizes, 1)));
  return fd;
}

void run_closed_loop(const bench::client_options& options, bench::measurement& recorder) {
  std::deque<connection> connections;
  bench::poller<connection> poller;
  for (unsigned i = 0; i < options.connections; ++i) {
    const int fd = connect_to_server(options);
    connections.push_back({{fd, options.response_bytes(), options.request_bytes()}});
    poller.watch(fd, bench::tcp_pipeline::events, &connections.back());
  }
  recorder.start([&](unsigned index, bench::ticket ticket) { connections[index].start_call(ticket); });
  auto buffer = bench::make_tcp_buffer();
  while (!recorder.is_finished())
    poller.poll([&](connection* ready) {
      ready->pipeline.transfer(buffer, [&] {
        const auto next_ticket = recorder.complete_call(ready->tickets.front());
        ready->tickets.pop_front();
        if (next_ticket) ready->start_call(*next_ticket);
      });
    });
}

void run_open_loop(const bench::client_options& options, bench::measurement& recorder) {
  const int fd = connect_to_server(options);
  recorder.start([fd, request = std::vector<std::byte>(options.request_bytes())](unsigned, bench::ticket) {
    bench::send_all(fd, request);
  });
  auto buffer = bench::make_tcp_buffer();
  for (std::uint64_t received_bytes = 0, completed = 0; !recorder.is_finished();) {
    received_bytes += bench::receive_some(fd, buffer);
    for (; completed < received_bytes / options.response_bytes(); ++completed)
      recorder.complete_call(recorder.scheduled_call(completed));
  }
}

}  // namespace

int main(int argc, char** argv) {
  auto options = bench::parse_client_options(argc, argv);
  // Requesting at least 1 MiB ahead approximates a stream with a flow-control window.
  if (options.mode == "stream")
    options.concurrency *= std::max(16u, static_cast<unsigned>((1u << 20) / options.bytes));
  bench::measurement recorder(options);
  if (options.is_open_loop())
    run_open_loop(options, recorder);
  else
    run_closed_loop(options, recorder);
  return recorder.report();
}
