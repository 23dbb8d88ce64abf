// Troupe server of the echo benchmark. It prints the address of its gateway, if it has one, or else its own.
//
//   troupe_echo_server [event_loop|pool|thread] [node options]
#include <cstdio>
#include <vector>

#include <troupe/troupe.hpp>

#include "echo.troupe.hpp"

namespace {

class echo_service final : public bench::EchoService {
 public:
  troupe::task<> echo(troupe::context&, EchoParams::Reader params, EchoResults::Builder results) override {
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
};

troupe::placement parse_placement(const std::vector<std::string>& arguments) {
  const std::string name = arguments.empty() ? "event_loop" : arguments.front();
  for (const auto placement :
       {troupe::placement::event_loop, troupe::placement::pool, troupe::placement::thread})
    if (name == to_string(placement)) return placement;
  throw std::invalid_argument("unknown placement '" + name + "'; use event_loop, pool or thread");
}

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<echo_service>({.runs_on = parse_placement(node.arguments()), .max_in_flight = 100'000});
    const auto* const gateway = node.gateway_address();
    std::printf("%s\n", to_string(gateway != nullptr ? *gateway : node.address()).c_str());
    std::fflush(stdout);
  });
}
