// Troupe server of the echo benchmark. It prints the address of its gateway, if it has one, or else its own.
//
//   troupe_echo_server [--busy-time DURATION] [--service bench.Echo:hosting.runs_on=PLACEMENT] [node options]
#include <chrono>
#include <cstdio>
#include <vector>

#include <troupe/troupe.hpp>

#include "echo.troupe.hpp"

namespace {

void keep_thread_busy(troupe::duration time) {
  const auto end = std::chrono::steady_clock::now() + time;
  while (std::chrono::steady_clock::now() < end) {
  }
}

class echo_service final : public bench::EchoService {
 public:
  explicit echo_service(troupe::duration busy_time) : busy_time_(busy_time) {}

  troupe::task<> echo(troupe::context&, EchoParams::Reader params, EchoResults::Builder results) override {
    if (busy_time_.count() > 0) keep_thread_busy(busy_time_);
    results.setId(params.getId());
    if (params.getWanted() > 0)
      results.initBody(params.getWanted());
    else
      results.setBody(params.getBody());
    co_return;
  }

  troupe::task<> flow(troupe::context&, FlowParams::Reader params, FlowResults::Builder,
                      troupe::sink<capnp::Data> bodies) override {
    const std::vector<kj::byte> body(params.getWanted());
    for (;;) co_await bodies.send(kj::arrayPtr(body.data(), body.size()));
  }

  troupe::task<> drain(troupe::context&, DrainParams::Reader, DrainResults::Builder results,
                       troupe::source<capnp::Data> bodies) override {
    std::uint64_t bytes = 0;
    while (const auto body = co_await bodies.next()) bytes += body->size();
    results.setBytes(bytes);
  }

 private:
  troupe::duration busy_time_;
};

}  // namespace

int main(int argc, char** argv) {
  troupe::duration busy_time{0};
  troupe::program_options options("Serve bench.Echo.");
  options.add("busy_time", busy_time, "How long each echo keeps its thread busy.");
  return troupe::run(argc, argv, options, {.log = {.level = "error"}}, [&](troupe::node& node) {
    node.host<echo_service>({}, busy_time);
    const auto* const gateway = node.gateway_address();
    std::printf("%s\n", to_string(gateway != nullptr ? *gateway : node.address()).c_str());
    std::fflush(stdout);
  });
}
