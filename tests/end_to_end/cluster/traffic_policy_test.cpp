// Tests `troupe policy` with policy files, and the settings that `troupe describe` shows.
#include <string>

#include "cli_fixture.hpp"
#include "core/runtime/eventually.hpp"
#include "traffic_policy/policy_store.hpp"

TEST_CASE("policy applies a file, compares it, and rolls it back") {
  const cli_fixture cli;
  cli.run_ok("up --no-gateway " + cli.hello_path());
  const auto timeout_of_greet = [&] {
    return cli.run_ok("describe hello.Greeter.greet -o json").as_json().at("settings").at("timeout").dump();
  };
  CHECK(timeout_of_greet() == R"({"value":"500 ms","source":"IDL"})");
  cli.directory().write("policy.toml", "[service.\"hello.Greeter\"]\nmethod.greet.timeout = \"2s\"\n");
  const auto difference = cli.run("policy diff policy.toml");
  CHECK(difference.exit_code == 1);
  CHECK(difference.out == "hello.Greeter: would apply version 1\n+ method.greet.timeout = \"2s\"\n");
  CHECK(cli.run_ok("policy apply policy.toml -o json").as_json().at("nodes").size() == 2);
  CHECK(timeout_of_greet() == R"({"value":"2 s","source":"policy v1"})");
  CHECK(contains(cli.run_ok("policy apply policy.toml").out, "unchanged at version 1"));

  cli.run_ok("policy replica hello.Greeter greeter-1 0");
  CHECK(contains(cli.run_ok(greet_command).out, "greeter-2"));
  CHECK(contains(cli.run("policy replica hello.Greeter greeter-2 0").err, "every replica"));
  CHECK(cli.run("policy replica hello.Greeter greter-2 0").exit_code == 3);
  cli.directory().write("saved.toml", cli.run_ok("policy show").out);
  cli.run_ok("policy diff saved.toml");

  cli.run_ok("policy rollback hello.Greeter");
  cli.run_ok("policy diff policy.toml");
  cli.run_ok("policy rollback hello.Greeter");  // undoes the rollback
  cli.run_ok("policy diff saved.toml");
  cli.run_ok("policy rollback hello.Greeter --to 0");
  CHECK(timeout_of_greet() == R"({"value":"500 ms","source":"IDL"})");
  CHECK(cli.run("policy rollback hello.Greeter --to 9").exit_code == 3);
  CHECK(cli.run_ok("policy history hello.Greeter -o json").as_json().at("revisions").size() == 5);
  CHECK(cli.run("policy hello.Greeter show").exit_code == 2);
}

TEST_CASE("policy checks a file against the running services and names the line") {
  const cli_fixture cli;
  cli.run_ok("up --no-gateway " + cli.shop_path());
  const auto apply = [&](const std::string& setting) {
    cli.directory().write("policy.toml", "[service.\"shop.Cart\"]\n" + setting + "\n");
    auto outcome = cli.run("policy apply policy.toml");
    CHECK_MESSAGE(contains(outcome.err, "policy.toml, line 2,"), outcome.err);
    return outcome;
  };
  CHECK(apply("max_attempts = 0").exit_code == 2);
  CHECK(contains(apply("method.gett.timeout = \"1s\"").err, "did you mean 'get'?"));
  CHECK(contains(apply("method.checkout.hedge = true").err, "not idempotent"));
  CHECK(apply("method.checkout.retry_on = [\"ABORTED\"]").exit_code == 1);
  CHECK(cli.run_ok("policy show -o json").as_json().at("policies").empty());
  // These are only warnings.
  CHECK(apply("canary.v9 = 5").exit_code == 0);
  CHECK(apply("replicas.cart-9 = 0").exit_code == 0);
  const auto unreported = apply("metrics.lagg.weight = 1");
  CHECK(unreported.exit_code == 0);
  CHECK(contains(unreported.err, "no member has recently received the load metric 'lagg'"));
  CHECK(contains(apply("weights.load = 1\npolicy = \"round_robin\"").err, "does not use the score"));
  CHECK(contains(apply("metrics.lag.weight = 1\npolicy = \"round_robin\"").err, "does not use the score"));
  for (const std::string table :
       {"[service.\"shop.Inventory\"]", "[service.\"shop.Absent\"]\npolicy = \"round_robin\""}) {
    cli.directory().write("policy.toml", table + "\nweights.load = 1\n");
    CHECK(
        contains(cli.run("policy diff policy.toml --allow-unknown-services").err, "does not use the score"));
  }
}

TEST_CASE("policy apply rejects an unknown service, but not one that is down or already has a policy") {
  const cli_fixture cli;
  cli.run_ok("up " + cli.hello_path());
  const std::string greeter = "[service.\"hello.Greeter\"]\nrate_limit = 5\n";
  cli.directory().write("policy.toml", greeter + "[service.\"hello.Greter\"]\nrate_limit = 5\n");
  const auto misspelled = cli.run("policy apply policy.toml");
  CHECK(misspelled.exit_code == 3);
  CHECK(contains(misspelled.err, "did you mean 'hello.Greeter'?"));
  CHECK(cli.run_ok("policy show -o json").as_json().at("policies").empty());

  cli.directory().write("policy.toml", "[service.\"hello.Later\"]\nrate_limit = 5\n");
  cli.run_ok("policy apply policy.toml --allow-unknown-services");
  for (const std::string settings : {"rate_limit = 6", "", ""}) {
    cli.directory().write("policy.toml", "[service.\"hello.Later\"]\n" + settings);
    cli.run_ok("policy apply policy.toml");
  }

  cli.run_ok("drain greeter-1");
  cli.run_ok("drain greeter-2");
  REQUIRE(troupe::test::eventually([&] { return !contains(cli.run_ok("services").out, "hello.Greeter"); }));
  cli.directory().write("policy.toml", greeter);
  CHECK(contains(cli.run_ok("policy apply policy.toml").out, "applied version 1"));
}

TEST_CASE("a cluster file can name a policy file, and describe tells its settings from the options") {
  const cli_fixture cli;
  cli.directory().write("policy.toml", "[service.\"hello.Greeter\"]\npolicy = \"by_load\"\n");
  cli.directory().write("cluster.toml", R"([cluster]
name = "hello"
traffic_policy = "policy.toml"
[service."hello.Greeter"]
policy = "round_robin"
retry.max_attempts = 2
hosting.rate_limit = 50
[[node]]
name = "greeter"
run = "hello_greeter"
)");
  cli.run_ok("up --no-gateway .");
  const auto described = cli.run_ok("describe hello.Greeter -o json").as_json();
  CHECK(described.at("node").get<std::string>() == "greeter-1");
  const auto& settings = described.at("settings");
  CHECK(settings.at("policy").dump() == R"({"value":"by_load","source":"policy file"})");
  CHECK(settings.at("rate_limit").dump() == R"({"value":"50","source":"options"})");
  CHECK(settings.at("weights.cost").dump() == R"({"value":"1","source":"default"})");
  CHECK(described.at("methods")[0].at("settings").at("max_attempts").dump() ==
        R"({"value":"2","source":"options"})");
}

TEST_CASE("a policy change fails for as long as a live member has not confirmed it" *
          doctest::test_suite("extended")) {
  const cli_fixture cli;
  cli.directory().write("cluster.toml", R"([cluster]
name = "hello"
[options]
membership.probe_interval = "60s"  # The paused node stays a live member.
[[node]]
name = "greeter"
run = "hello_greeter"
replicas = 2
)");
  cli.run_ok("up --no-gateway .");
  cli.run_ok("pause greeter-2");
  cli.directory().write("policy.toml", "[service.\"hello.Greeter\"]\npolicy = \"by_load\"\n");
  for (const auto* const command :
       {"policy apply policy.toml", "policy apply policy.toml", "policy hello.Greeter by_load"}) {
    const auto unconfirmed = cli.run(command);
    CHECK(unconfirmed.exit_code == 1);
    CHECK(contains(unconfirmed.err, "the change is stored, but not confirmed within 5 s by greeter-2"));
  }
  cli.run_ok("resume greeter-2");
  CHECK(contains(cli.run_ok("policy apply policy.toml").out, "unchanged at version 1"));
}

TEST_CASE("describe, explain and policy show every setting of a file") {
  const cli_fixture cli;
  const std::string header = "[service.\"hello.Greeter\"]\n";
  cli.directory().write("policy.toml", header + R"(metrics.lag = { weight = 1, max = 5 }
canary.v2 = 5
replicas.stable-1 = 50
rate_limit = 4.5
)");
  cli.directory().write("cluster.toml", R"([cluster]
name = "hello"
traffic_policy = "policy.toml"
[[node]]
name = "stable"
run = "hello_greeter"
[[node]]
name = "canary"
run = "hello_greeter"
arguments = ["--version-label", "v2"]
)");
  cli.run_ok("up --no-gateway .");
  const auto settings = cli.run_ok("describe hello.Greeter -o json").as_json().at("settings");
  for (const auto* key : {"metrics.lag.max", "canary.v2", "rate_limit_burst"})
    CHECK(settings.at(key).dump() == R"({"value":"5","source":"policy file"})");
  CHECK(settings.at("replicas.stable-1").dump() == R"({"value":"50","source":"policy file"})");
  const auto explained = cli.run_ok("explain hello.Greeter").out;
  CHECK(contains(explained, "(no recent report)"));
  CHECK(contains(explained, "callers move traffic gradually"));

  const auto version = [&] {
    return cli.run_ok("policy hello.Greeter -o json").as_json().at("versions").at("stable-1").dump();
  };
  CHECK(version() == "0");
  cli.directory().write("new.toml", header + "canary.v2 = 0\nreplicas.stable-1 = 0");
  CHECK(contains(cli.run("policy apply new.toml").err, "every replica"));
  cli.directory().write("new.toml", header);
  CHECK(contains(cli.run("policy apply new.toml").err, "does not override the policy file"));
  CHECK(contains(cli.run_ok("policy replica hello.Greeter stable-1 20").err, "which this change overrides"));
  CHECK(version() == "1");
  cli.directory().write("new.toml", header + "rate_limit = 9");
  CHECK(contains(cli.run("policy apply new.toml").err, "no percentage for the canary 'v2'"));
  CHECK(contains(cli.run_ok("policy apply policy.toml").err, "applies again"));
  CHECK(version() == "0");
}

TEST_CASE("a rollback to a version from before a running canary keeps the canary's percentage") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml", R"([cluster]
name = "hello"
[[node]]
name = "stable"
run = "hello_greeter"
[[node]]
name = "canary"
run = "hello_greeter"
arguments = ["--version-label", "v2"]
)");
  cli.run_ok("up --no-gateway .");
  cli.run_ok("policy hello.Greeter by_load");
  cli.run_ok("canary hello.Greeter v2 5");
  const auto refused = cli.run("policy rollback hello.Greeter");
  CHECK(refused.exit_code == 1);
  CHECK(contains(refused.err, "run 'troupe canary hello.Greeter v2 0'"));

  const auto before = cli.run_ok("policy show").out;
  cli.run_ok("policy hello.Greeter round_robin");
  CHECK(contains(cli.run_ok("policy rollback hello.Greeter --to 1").err, "keeps the percentage"));
  const auto without_version = [](const std::string& shown) { return shown.substr(shown.find('\n')); };
  CHECK(without_version(cli.run_ok("policy show").out) == without_version(before));
}

TEST_CASE("policy signs its changes, and warns if no node has saved them") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = \"hello\"\ncertificates = true\n"
                        "[[node]]\nname = \"greeter\"\nrun = \"hello_greeter\"\n");
  cli.run_ok("up --no-gateway .");
  CHECK(cli.run_ok("policy hello.Greeter by_load").err == "");
  cli.run_ok("restart greeter-1");
  cli.run_ok("policy sign");
  CHECK(contains(cli.run_ok("policy show").out,
                 "# version 2\n[service.\"hello.Greeter\"]\npolicy = \"by_load\""));

  troupe::policy_store forged;
  forged.merge({troupe::encode_revision({"hello.Greeter", ~std::uint64_t{0}, 1, "operator:ann",
                                         "[service.\"hello.Greeter\"]\nrate_limit = 1\n"})});
  cli.directory().write(".troupe/hello/nodes/greeter-1/hello.policies", forged.serialize());
  cli.run_ok("restart greeter-1");
  for (const auto* const command : {"policy sign", "policy hello.Greeter by_load"})
    CHECK(contains(cli.run(command).err, "that no trusted operator has signed"));
  cli.directory().write("empty.toml", "[service.\"hello.Greeter\"]");
  CHECK(contains(cli.run_ok("policy apply empty.toml").out, "in effect on greeter-1"));

  std::filesystem::remove_all(cli.directory().path() / ".troupe/hello/nodes");
  CHECK(contains(cli.run_ok("policy hello.Greeter round_robin").err, "lost if all nodes stop"));
}
