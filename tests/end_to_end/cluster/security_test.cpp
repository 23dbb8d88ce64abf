// Tests cluster keys, certificates and authorization rules through the `troupe` command.
#include <algorithm>
#include <chrono>
#include <load/generator.hpp>
#include <thread>

#include <troupe/node.hpp>

#include "cli_fixture.hpp"
#include "hello.troupe.hpp"

TEST_CASE("keyring rotates the cluster key and a node that was offline can rejoin") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = 'sealed'\n[[node]]\nname = 'greeter'\n"
                        "run = 'hello_greeter'\nreplicas = 3\n");
  (void)cli.run_ok("up --no-gateway .");
  const auto keys_of = [&](std::size_t index) {
    return cli.run_ok("keyring -o json").as_json().at("nodes").at(index).at("keys");
  };
  const auto old_key = keys_of(0).at(0).at("id").get<std::string>();
  CHECK(contains(cli.run_ok("keyring").out, old_key));
  (void)cli.run_ok("kill greeter-3");
  const auto new_key =
      cli.run_ok("keyring install --node greeter-2 -o json").as_json().at("key").get<std::string>();
  auto rejected = cli.run("keyring retire " + old_key);
  CHECK(rejected.exit_code == 1);
  CHECK(contains(rejected.err, "greeter-1, greeter-2"));
  CHECK(contains(rejected.err, "stopped encrypting with key " + old_key));
  // greeter-3 was killed but is still a member, and cannot confirm the new key, so `--force` is required.
  (void)cli.run_ok("keyring use --force " + new_key);
  CHECK(contains(cli.run_ok("keyring retire --force " + old_key).out, "can fetch it for three days"));
  (void)cli.run_ok("restart greeter-3");
  const auto rejoined_keys = keys_of(2);
  CHECK(rejoined_keys.at(0).at("id").get<std::string>() == new_key);
  CHECK(rejoined_keys.at(0).at("primary").get<bool>());
  CHECK(rejoined_keys.at(1).at("state").get<std::string>() == "retired");
  CHECK(contains(cli.run_ok(greet_command).out, "Hello, Ann!"));
  (void)cli.run_ok("scale greeter=4");
  CHECK(keys_of(3).at(0).at("id").get<std::string>() == new_key);

  // Create a separate keyring file and install its key.
  (void)cli.run_ok("keyring new mine");
  CHECK(cli.run("keyring new mine").exit_code == 1);
  CHECK(cli.run_ok("keyring new").out.size() == 45);
  rejected = cli.run("--keyring mine keyring use " + new_key);
  CHECK(rejected.exit_code != 0);
  const auto imported_key = cli.run_ok("keyring install mine -o json").as_json().at("key").get<std::string>();
  CHECK(keys_of(0).dump().find(imported_key) != std::string::npos);
  CHECK(cli.run("keyring use nonsense").exit_code == 2);
  CHECK(cli.run("keyring install nonsense").exit_code == 2);
  CHECK(cli.run("keyring burn").exit_code == 2);
  CHECK(cli.run("keyring use --compromised " + new_key).exit_code == 2);
}

TEST_CASE("keyring updates each node of a cluster with certificates and restart updates a stopped one") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = 'signed'\ncertificates = true\n[[node]]\nname = 'greeter'\n"
                        "run = 'hello_greeter'\nreplicas = 3\n");
  (void)cli.run_ok("up --no-gateway .");
  const auto nodes = [&] { return cli.run_ok("keyring -o json").as_json().at("nodes"); };
  const auto old_key = nodes().at(0).at("keys").at(0).at("id").get<std::string>();
  (void)cli.run_ok("kill greeter-3");
  const auto installed = cli.run_ok("keyring install -o json").as_json();
  CHECK(installed.at("pending").empty());
  const auto new_key = installed.at("key").get<std::string>();
  (void)cli.run_ok("keyring use --force " + new_key);
  (void)cli.run_ok("keyring retire --force " + old_key);
  (void)cli.run_ok("restart greeter-3");
  const auto rotated = nodes();
  CHECK(rotated.size() == 3);
  for (const auto& node : rotated) {
    CHECK(node.at("keys").at(0).at("id").get<std::string>() == new_key);
    CHECK(node.at("keys").at(1).at("state").get<std::string>() == "retired");
  }
}

TEST_CASE("certs issues certificates from one CA and shows whether they are valid") {
  const cli_fixture cli;
  (void)cli.run_ok("certs init shop");
  CHECK(contains(cli.run("certs init shop").err, "already exists; overwriting it would lose the CA"));
  (void)cli.run_ok("certs issue cart-1");
  (void)cli.run_ok("certs issue ann --kind operator --out me.pem --days 1");
  const auto certificates =
      cli.run_ok("certs show authority.pem cart-1.pem me.pem -o json").as_json().at("certificates");
  REQUIRE(certificates.size() == 2);
  CHECK(certificates[0].at("id").get<std::string>() == "spiffe://shop/node/cart-1");
  CHECK(certificates[1].at("id").get<std::string>() == "spiffe://shop/operator/ann");
  CHECK(certificates[1].at("error").get<std::string>().empty());
  CHECK(cli.run("certs issue x --ca cart-1.pem").exit_code == 1);
  CHECK(cli.run("certs issue").exit_code == 2);
  CHECK(cli.run("certs show nowhere.pem").exit_code == 3);
}

TEST_CASE("a cluster with certificates enforces its allow rules and can-i reports them") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = 'ruled'\ncertificates = true\n"
                        "allow = ['hello.Greeter.*: node:greeter-* role:guest', 'troupe.Admin.calls: "
                        "node:nobody']\nroles = ['guest: client:ann']\n"
                        "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 2\n");
  (void)cli.run_ok("up --no-gateway .");
  const auto decision = cli.run_ok("can-i client:ann hello.Greeter.greet -o json").as_json();
  CHECK(decision.at("allowed").get<bool>());
  CHECK(decision.at("nodes").size() == 2);
  CHECK(cli.run("can-i greeter-1 hello.Greeter.greet").exit_code == 0);
  // An unauthorized caller gets a permission error, not a report that no node responded.
  for (const auto* command : {"calls", "calls --follow --duration 100ms"}) {
    const auto denied = cli.run(command);
    CHECK(denied.exit_code == 1);
    CHECK(contains(denied.err, "operator:troupe may not call troupe.Admin.calls"));
  }
  const auto rejected = cli.run("can-i cart-1 hello.Greeter.greet");
  CHECK(rejected.exit_code == 1);
  CHECK(contains(
      rejected.out,
      "not listed in the allow rule 'hello.Greeter.*: node:greeter-* role:guest' (./cluster.toml:4)"));
  CHECK(contains(rejected.err, "node:cart-1 is not allowed to call hello.Greeter.greet"));
  CHECK(cli.run("can-i greeter-1 hello.Greeter.sing").exit_code == 3);
  CHECK(cli.run("can-i greeter-1 greet").exit_code == 2);

  // The user who started the cluster is an operator, so admin commands work. An operator does not have the
  // role `guest`, so the call is denied.
  (void)cli.run_ok("fault greeter-1 hello.Greeter --delay 1ms");
  const auto call = cli.run(greet_command);
  CHECK(call.exit_code == 1);
  CHECK(contains(call.err, "operator:troupe may not call hello.Greeter.greet"));
  (void)cli.run_ok("scale greeter=3");
  (void)cli.run_ok("certs issue ann --kind client --ca .troupe/ruled/certificates/authority.pem");
  CHECK(contains(cli.run_ok(std::string("--certificate ann.pem ") + greet_command).out, "Hello, Ann!"));
  const auto drain = cli.run("--certificate ann.pem drain greeter-3");
  CHECK(drain.exit_code == 1);
  CHECK(contains(drain.err, "client:ann may not call troupe.Admin.drain"));
}

TEST_CASE("no call fails while keys and certificates and the root CA are rotated under load" *
          doctest::test_suite("extended")) {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = 'moving'\ncertificates = true\n"
                        "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 3\n");
  const auto up = cli.run_ok("up --no-gateway . -o json").as_json();
  const auto state_directory = (cli.directory().path() / ".troupe/moving").string();
  troupe::node_options options{.keyring = state_directory + "/keys/greeter-1", .log = {.level = "off"}};
  options.trust.certificate = state_directory + "/certificates/operator.pem";
  const auto caller = troupe::connect(up.at("nodes")[0].at("address").get<std::string>(), options);
  troupe::load::generator load(
      troupe::load::steady_rate(2000),
      [greeter = caller.client<hello::Greeter>()](auto, auto done) { greeter.greet("ann").then(done); });

  const auto old_key =
      cli.run_ok("keyring -o json").as_json().at("nodes")[0].at("keys")[0].at("id").get<std::string>();
  const auto new_key = cli.run_ok("keyring install -o json").as_json().at("key").get<std::string>();
  (void)cli.run_ok("keyring use " + new_key);
  (void)cli.run_ok("keyring retire " + old_key);

  (void)cli.run_ok("certs init moving --out new.pem");
  const auto old_root = state_directory + "/certificates/authority.pem";
  int rounds = 0;
  const auto issue_all = [&](const std::string& ca_options) {
    (void)cli.run_ok("certs issue troupe --kind operator --out " + options.trust.certificate + ca_options);
    for (const std::string node : {"greeter-1", "greeter-2", "greeter-3"})
      (void)cli.run_ok("certs issue " + node + " --out " + state_directory + "/certificates/" + node +
                       ".pem" + ca_options);
    ++rounds;
    // Wait until every node has reloaded its certificate. This process reloads its own at most one second
    // later.
    for (const std::string node : {"greeter-1", "greeter-2", "greeter-3"}) {
      const auto has_reloaded = [&] {
        const auto log = cli.run_ok("logs " + node + " --lines 1000").out;
        int reloads = 0;
        for (auto position = log.find("reloaded certificate"); position != std::string::npos;
             position = log.find("reloaded certificate", position + 1))
          ++reloads;
        return reloads == rounds;
      };
      for (int i = 0; i < 500 && !has_reloaded(); ++i)
        std::this_thread::sleep_for(std::chrono::milliseconds(20));
      CHECK(has_reloaded());
    }
    std::this_thread::sleep_for(std::chrono::seconds(1));
  };
  issue_all(" --ca " + old_root + " --trust new.pem");
  issue_all(" --ca new.pem --trust " + old_root);
  issue_all(" --ca new.pem");

  const auto report = load.finish(std::chrono::seconds(10));
  CHECK(report.all.calls > 5000);
  CHECK(report.all.errors == 0);
  for (const auto& failure : report.first_errors) MESSAGE(failure.message);
}
