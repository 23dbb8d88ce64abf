// Makes echo calls between two simulated nodes, for check_budget.py to count their instructions.
//
//   budget_calls CALLS IN_FLIGHT values|zero-copy
#include <array>
#include <iostream>
#include <string>

#include <troupe/testing/simulation.hpp>
#include <troupe/troupe.hpp>

#include "echo.troupe.hpp"
#include "wire/reader_guard.hpp"

namespace {

class value_echo final : public budget::EchoService {
 public:
  troupe::task<troupe::byte_vector> echo(troupe::context&, troupe::byte_vector body) override {
    co_return body;
  }
};

class zero_copy_echo final : public budget::EchoService {
 public:
  troupe::task<> echo(troupe::context&, EchoParams::Reader params, EchoResults::Builder results) override {
    results.setBody(params.getBody());
    co_return;
  }
};

std::size_t size_of(const troupe::byte_vector& body) { return body.size(); }
std::size_t size_of(budget::zero_copy::Echo::EchoResults::Reader results) { return results.getBody().size(); }

template <class Service, class Interface>
void make_calls(troupe::testing::simulation& cluster, std::size_t calls, std::size_t in_flight) {
  troupe::wire::installed_reader_guard = nullptr;  // only tests pay for detecting kept Readers
  cluster.host<Service>();
  const auto stub = cluster.client<Interface>();
  const std::array<std::byte, 64> body{};
  std::size_t succeeded = 0;
  cluster.run(in_flight, [&](std::size_t) -> troupe::task<> {
    for (std::size_t i = 0; i < calls / in_flight; ++i) {
      const auto reply = co_await stub.echo(body).result();
      if (reply && size_of(*reply) == body.size()) ++succeeded;
    }
  });
  cluster.check(succeeded == calls, "all calls succeed");
}

}  // namespace

int main(int argc, char** argv) {
  const std::string style = argc == 4 ? argv[3] : "";
  if (style != "values" && style != "zero-copy") {
    std::cerr << "usage: budget_calls CALLS IN_FLIGHT values|zero-copy\n";
    return 2;
  }
  const auto run_calls = style == "values" ? make_calls<value_echo, budget::Echo>
                                           : make_calls<zero_copy_echo, budget::zero_copy::Echo>;
  // `simulate` runs the seed twice, to check that it is deterministic.
  const auto outcome = troupe::testing::simulate(1, [&](troupe::testing::simulation& cluster) {
    run_calls(cluster, std::stoul(argv[1]) / 2, std::stoul(argv[2]));
  });
  if (!outcome) std::cerr << outcome;
  return outcome ? 0 : 1;
}
