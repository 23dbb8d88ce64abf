// Troupe's side of the echo benchmark, serving: troupe_echo_server [event_loop|pool|thread] [node options].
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

troupe::placement placement_in(const std::vector<std::string>& words) {
  const std::string word = words.empty() ? "event_loop" : words.front();
  for (const auto each : {troupe::placement::event_loop, troupe::placement::pool, troupe::placement::thread})
    if (word == to_string(each)) return each;
  throw std::invalid_argument("a service runs on event_loop, pool or thread, not on " + word);
}

}  // namespace

int main(int argc, char** argv) {
  return troupe::run(argc, argv, {.log = {.level = "error"}}, [](troupe::node& node) {
    node.host<echo_service>({.runs_on = placement_in(node.arguments()), .max_in_flight = 100'000});
    std::printf("%s\n", to_string(node.address()).c_str());
    std::fflush(stdout);
  });
}
