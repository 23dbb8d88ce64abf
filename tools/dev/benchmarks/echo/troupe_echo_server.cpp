// Troupe server of the echo benchmark. It prints the address of its gateway, if it has one, or else its own.
//
//   troupe_echo_server [--busy-time DURATION] [--service bench.Echo:hosting.runs_on=PLACEMENT] [node options]
#include <chrono>
#include <cstdio>
#include <utility>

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

  troupe::task<EchoResults> echo(troupe::context&, std::uint64_t id, troupe::byte_vector body,
                                 std::uint32_t wanted) override {
    if (busy_time_.count() > 0) keep_thread_busy(busy_time_);
    if (wanted > 0) body = troupe::byte_vector(wanted);
    co_return {.id = id, .body = std::move(body)};
  }

  troupe::task<> flow(troupe::context&, std::uint32_t wanted,
                      troupe::sink<troupe::byte_vector> bodies) override {
    const troupe::byte_vector body(wanted);
    for (;;) co_await bodies.send(body);
  }

  troupe::task<std::uint64_t> drain(troupe::context&, troupe::source<troupe::byte_vector> bodies) override {
    std::uint64_t bytes = 0;
    while (const auto body = co_await bodies.next()) bytes += body->size();
    co_return bytes;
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
