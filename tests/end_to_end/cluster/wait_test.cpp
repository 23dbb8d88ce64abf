// Tests `troupe wait` with nodes that it cannot join or must not count.
#include <local_cluster/free_ports.hpp>

#include "cli_fixture.hpp"
#include "core/api/lab.hpp"

TEST_CASE("wait retries a node that has not started and reports it after the timeout") {
  const cli_fixture cli;
  const auto address = "127.0.0.1:" + std::to_string(troupe::local::find_free_ports(1).value().front());
  const auto wait_command = "wait hello.Greeter --address " + address;
  const auto timed_out = cli.run(wait_command + " --timeout 200ms");
  CHECK(timed_out.exit_code == 3);
  CHECK(contains(timed_out.err, "no response from seed " + address));

  const auto greeter = required_env("TROUPE_BIN_DIR") + "/hello_greeter --name late --listen " + address;
  const auto waited =
      cli.run(wait_command, "{ (sleep 0.5; timeout 25 " + greeter + ") >/dev/null 2>&1 & } && timeout 25");
  CHECK(waited.out == "hello.Greeter is served by late\n");
  cli.run_ok("drain late --address " + address);
}

TEST_CASE("wait reports a wrong cluster key without waiting for its timeout") {
  const cli_fixture cli;
  const auto nodes = cli.run_ok("up " + cli.hello_path() + " --no-gateway -o json").as_json().at("nodes");
  cli.run_ok("keyring new other.key");
  const auto rejected = cli.run("wait hello.Greeter --timeout 1h --keyring other.key --address " +
                                nodes.at(0).at("address").get<std::string>());
  CHECK(rejected.exit_code == 3);
  CHECK(contains(rejected.err, "key"));
}

TEST_CASE("wait does not count a replica that is starting or draining") {
  const cli_fixture cli;
  const auto state = std::make_shared<lab::bench_state>();
  troupe::node replica(lab::options_of("replica"));
  lab::host_bench(replica, state);
  const auto wait_command = "wait lab.Bench --timeout 200ms --address " + lab::address_of(replica);
  CHECK(contains(cli.run(wait_command).err, "has 0 of 1 replicas"));
  replica.mark_ready();
  CHECK(lab::eventually([&] { return cli.run(wait_command).exit_code == 0; }));

  replica.client<lab::Bench>().hold().timeout(std::chrono::minutes(1)).then([](auto) {});
  REQUIRE(lab::eventually([&] { return state->executed == 1; }));
  const std::jthread shutdown([&] { replica.stop(); });
  CHECK(lab::eventually([&] { return contains(cli.run(wait_command).err, "has 0 of 1 replicas"); },
                        std::chrono::seconds(10)));
  state->release = true;
}
