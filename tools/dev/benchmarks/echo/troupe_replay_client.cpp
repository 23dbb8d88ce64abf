// A client for Troupe's echo server that needs little CPU time. It has no node and no router: it
// sends one prepared request again and again with new ids, and counts the successful replies. Any other reply
// fails the run. Each connection appears to the server as a separate caller.
//
// It supports only small messages in a closed loop, without TLS, and does not measure latency.
#include <cstdio>
#include <deque>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "echo.capnp.h"
#include "measurement.hpp"
#include "sockets.hpp"
#include "wire/call.hpp"
#include "wire/control_frames.hpp"
#include "wire/hello.hpp"

namespace {

namespace wire = troupe::wire;

template <class Value>
void throw_on_error(const troupe::result<Value>& outcome) {
  if (!outcome) throw std::runtime_error(outcome.error().message);
}

class connection {
 public:
  /// Connects, and completes the handshake as the client `name`.
  connection(const std::string& address, const std::string& name) : fd_(bench::connect_to(address)) {
    const wire::hello hello{
        .cluster = "troupe", .from = {wire::observer_id_of("troupe", name), {1}}, .name = name};
    wire::append_frame(output_, wire::handshake_frame(hello));
    flush();
    while (frames_.empty()) receive();
    throw_on_error(wire::read_welcome(wire::message(frames_.front(), {})));
  }

  int fd() const { return fd_; }

  void queue(wire::request_envelope& request) {
    ++last_id_;
    request.stamp({.attempt = {last_id_}, .call = {last_id_}, .remaining = bench::call_timeout},
                  {.high = last_id_});
    wire::append_frame(output_, request.message());
  }

  void flush() {
    if (!output_.empty()) bench::send_all(fd_, output_);
    output_.clear();
  }

  /// Reads once, and returns the number of replies that arrived. Throws if one of them is a failure.
  unsigned count_replies() {
    receive();
    unsigned count = 0;
    for (auto& frame : frames_) {
      const wire::message message(std::move(frame), {});
      if (message.kind() != wire::frame_kind::reply) continue;
      const auto reply = wire::read_reply(message);
      throw_on_error(reply);
      if (reply->failed) throw std::runtime_error("call failed: " + std::string(reply->failed->message));
      ++count;
    }
    return count;
  }

 private:
  void receive() {
    frames_.clear();
    throw_on_error(splitter_.commit(bench::receive_some(fd_, splitter_.read_buffer()), frames_));
  }

  int fd_;
  std::uint64_t last_id_ = 0;
  wire::frame_splitter splitter_{wire::frame_limits{}};
  std::vector<wire::frame> frames_;
  std::vector<std::byte> output_;
};

int run(const bench::client_options& options) {
  wire::request_envelope request;
  request.begin({"bench.Echo", capnp::typeId<bench::zero_copy::Echo>(), 0});
  request.params().initAs<bench::zero_copy::Echo::EchoParams>().initBody(
      static_cast<unsigned>(options.bytes));

  std::deque<connection> connections;
  bench::poller<connection> poller;
  for (unsigned i = 0; i < options.connections; ++i) {
    auto& opened = connections.emplace_back(options.addresses[i % options.addresses.size()],
                                            "replay-" + std::to_string(i));
    poller.watch(opened.fd(), EPOLLIN, &opened);
  }

  bench::measurement recorder(options);
  recorder.start([&](unsigned index, bench::ticket) { connections[index].queue(request); });
  for (auto& opened : connections) opened.flush();
  while (!recorder.is_finished())
    poller.poll([&](connection* ready) {
      const auto ticket = bench::ticket{.due = troupe::runtime::now()};
      for (auto replies = ready->count_replies(); replies > 0; --replies)
        if (recorder.complete_call(ticket)) ready->queue(request);
      ready->flush();
    });
  return recorder.report();
}

}  // namespace

int main(int argc, char** argv) {
  try {
    return run(bench::parse_client_options(argc, argv));
  } catch (const std::exception& exception) {
    return std::fprintf(stderr, "troupe_replay_client: %s\n", exception.what()), 1;
  }
}
