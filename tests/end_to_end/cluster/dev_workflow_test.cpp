// Tests the development workflow of the `troupe` command: help, usage errors, `logs`, `new`, `dev` and
// `chaos`. Building the project that `troupe new` generates is tested in tests/end_to_end/package.
#include <filesystem>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"
#include "running_dev.hpp"

TEST_CASE("the command lists its subcommands in groups and reports usage errors in the requested format") {
  const cli_fixture cli;
  CHECK(contains(cli.run_ok("").out, "Local clusters:\n  up "));
  CHECK(contains(cli.run("memebrs").err, "unknown command 'memebrs'; did you mean 'members'?"));
  CHECK(contains(cli.run("actor store chek").err, "did you mean 'check'?"));
  CHECK(contains(cli.run("ps --adress x").err, "did you mean 'address'?"));
  for (const auto* line : {"-o json bogus", "kill -o json", "ps --bogus --output=json", "ps -o json"}) {
    const auto result = cli.run(line);
    CHECK(result.out.empty());
    CHECK(json::parse(result.err).at("exitCode").get<int>() == result.exit_code);
  }
}

TEST_CASE("the command works from a subdirectory and with a local schema and shows where a policy was set") {
  const cli_fixture cli;
  cli.run_ok("up --no-gateway " + cli.hello_path());
  REQUIRE(cli.run("restart --node greeter-1", "mkdir -p a/b && cd a/b && timeout 25").exit_code == 0);
  const auto pid = cli.run_ok("ps -o json").as_json().at("nodes")[0].at("pid").dump();
  CHECK(std::filesystem::equivalent("/proc/" + pid + "/cwd", cli.directory().path()));

  CHECK(contains(cli.run("kill greter-1").err, "did you mean 'greeter-1'?"));
  CHECK(contains(cli.run("call hello.Greter.greet").err, "did you mean 'hello.Greeter'?"));
  CHECK(contains(cli.run("describe hello.Greeter.gret").err, "did you mean 'greet'?"));

  const auto rename_parameter =
      "sed 's/(name/(who/' '" + cli.hello_path() + "/hello.capnp' >own.capnp && timeout 25";
  CHECK(contains(cli.run(R"(call hello.Greeter.greet '{"who": "Bo"}' --idl own.capnp)", rename_parameter).out,
                 "Hello, Bo!"));
  CHECK(cli.run("call shop.Cart.get --idl own.capnp").exit_code == 3);

  cli.run_ok("policy hello.Greeter dynamic_score --weight load=.8");
  const auto overrides = cli.run_ok("policy hello.Greeter -o json").as_json();
  CHECK(overrides.at("setBy").dump() == R"({"greeter-1":"policy","greeter-2":"policy"})");
  CHECK(overrides.at("versions").dump() == R"({"greeter-1":1,"greeter-2":1})");
  CHECK(overrides.at("weights").dump() == R"({"greeter-1":["load=0.8"],"greeter-2":["load=0.8"]})");
  cli.run_ok("policy hello.Greeter --reset");
  CHECK_FALSE(contains(cli.run_ok("policy hello.Greeter").out, "policy"));

  cli.run_ok("fault greeter-2 hello.Greeter --fail 100");
  const auto failure = json::parse(cli.run(std::string(greet_command) + " --node greeter-2 -o json").err);
  CHECK(failure.at("/error/details/0/debug/attempts/0/node"_json_pointer).get<std::string>() == "greeter-2");
}

TEST_CASE("logs filters by age and level and pattern before it takes the last lines") {
  const cli_fixture cli;
  cli.run_ok("up --no-gateway " + cli.hello_path());
  CHECK(contains(cli.run("logs --since 10m").out, "has started"));
  cli.run_ok("kill greeter-1");
  const std::string old_warning = "2001-01-01 10:00:00.000Z warning [n] tea is out\n  and milk\n";
  const std::string recent_error =
      R"({"time":"2201-01-01T10:00:00.000000Z","level":"error","message":"fire"})"
      "\n";
  const std::string recent_info = "2201-02-01 10:00:00.000Z info  [n] no error\n";
  cli.directory().write(".troupe/hello/logs/greeter-1.log", old_warning + recent_error + recent_info);
  CHECK(cli.run_ok("logs greeter-1 --level warn").out == old_warning + recent_error);
  CHECK(cli.run_ok("logs greeter-1 --level warn -n 1").out == recent_error);
  CHECK(cli.run_ok("logs greeter-1 --since 1h").out == recent_error + recent_info);
  CHECK(cli.run_ok("logs --node greeter-1 --grep 'tea|coffee'").out == old_warning);
  CHECK(cli.run("logs --grep '('").exit_code == 2);
}

TEST_CASE("new gives each project its own name and schema id and never overwrites a file") {
  const cli_fixture cli;
  const auto create_and_read_schema = [&](const std::string& name) {
    cli.run_ok("new " + name);
    return (std::ostringstream() << std::ifstream(cli.directory().path() / name / "greeter.capnp").rdbuf())
        .str();
  };
  const auto first = create_and_read_schema("deep/my-shop/");
  CHECK(contains(first, "\"my-shop.Greeter\""));
  CHECK_FALSE(contains(create_and_read_schema("other"), first.substr(0, first.find(';'))));
  CHECK(contains(cli.run("new other").err, "already exists; move it"));
  CHECK(cli.run("new 'a b'").exit_code == 2);
}

TEST_CASE(
    "dev restarts changed programs without failing calls and a broken program stops at most one replica") {
  const cli_fixture cli;
  const std::string working_script = "exec \"$TROUPE_BIN_DIR/hello_greeter\" \"$@\"\n";
  const std::string own_group = "[[node]]\nname = 'own'\nrun = 'program'\nreplicas = 2\n";
  cli.directory().write_script("program.in", working_script);
  cli.directory().write("cluster.toml", own_group + "[[node]]\nname = 'other'\nrun = 'hello_greeter'\n");
  {
    const running_dev dev(cli, "--no-gateway --build 'sh -n program.in && cp -u program.in program'");
    dev.wait_for_event("started");
    cli.directory().write("unused.hpp", "");
    dev.wait_for_event("unchanged");
    cli.directory().write_script("program.in", "if");
    CHECK(contains(dev.wait_for_event("failed").at("message"), "program.in"));
    for (const auto* broken_script : {"exit 7", "exit 8"}) {
      cli.directory().write_script("program.in", broken_script);
      CHECK(contains(dev.wait_for_event("failed").at("message"), "own-1 is no longer running"));
      CHECK(cli.state_of("own-2") == "running");
    }
    cli.directory().write_script("program.in", working_script);
    const auto restart_event = dev.wait_for_event("restarted");
    CHECK(restart_event.at("nodes").dump() == R"(["own-1","own-2"])");
    CHECK(restart_event.at("calls").get<int>() > 0);
    CHECK(restart_event.at("errors").get<int>() == 0);
    cli.directory().write("cluster.toml", own_group);
    dev.wait_for_event("started");
    CHECK(cli.state_of("other-1") == "absent");
  }
  CHECK_FALSE(std::filesystem::exists(cli.directory().path() / ".troupe"));
}

TEST_CASE("chaos validates a plan first and checks its expectations and always runs its cleanup") {
  const cli_fixture cli;
  cli.run_ok("up --no-gateway " + cli.hello_path());
  const auto run_plan = [&](const std::string& plan) {
    cli.directory().write("plan.toml", plan + "\n[[call]]\nmethod = 'hello.Greeter.greet'\n");
    return cli.run("chaos plan.toml -o json");
  };
  CHECK(contains(run_plan("step = [{run = 'kill greeter-1'}, {run = 'restrat greeter-1'}]").err,
                 "did you mean 'restart'?"));
  CHECK(contains(run_plan("step = [{run = 'kill greeter-1'}, {run = 'scale greeter 5'}]").err,
                 "is not a valid size; expected GROUP=N"));
  CHECK(cli.state_of("greeter-1") == "running");
  CHECK(contains(run_plan("step = [{}]\nexpect.erors = 1").err, "line 2: unknown key expect.erors"));
  CHECK(contains(run_plan("step = [{run = 'logs -f', timeout = '50ms'}]").err, "timed out after"));
  CHECK(contains(run_plan("step = [{wait_after = '200ms'}]\nexpect.p99 = '1us'").err,
                 "step 1: p99 latency was"));
  cli.directory().write("greeter-notes", "");
  CHECK(run_plan("step = [{run = 'fault --node greeter-1 --from greeter-*', wait_after = '100ms'}]")
            .exit_code == 0);
  cli.directory().write("plan.toml",
                        "step = [{run = 'pause --node greeter-1', wait_after = '1m'}]\nfinally = ['resume "
                        "greeter-1']\n[[call]]\nmethod = 'hello.Greeter.greet'");
  (void)cli.run("chaos plan.toml", "timeout --foreground --signal HUP 1");
  CHECK(cli.state_of("greeter-1") == "running");
  CHECK(run_plan("step = [{run = 'kill greeter-1', wait_after = '200ms'}]").exit_code == 0);

  const auto failed_run =
      run_plan("step = [{run = 'fault greeter-2 hello.Greeter --fail 100', wait_after = '200ms'}]");
  CHECK(failed_run.exit_code == 1);
  CHECK(failed_run.as_json().at("errors").get<int>() > 0);

  CHECK(contains(
      run_plan("step = [{run = 'kill nobody'}, {run = 'down'}]\nfinally = ['restart greeter-1']").err,
      "no node 'nobody'"));
  CHECK(cli.state_of("greeter-1") == "running");
}

TEST_CASE("chaos passes --served-by on to its steps") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[cluster]\nname = 'trust'\ncertificates = true\n"
                        "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\nreplicas = 2\n");
  cli.run_ok("up --no-gateway .");
  cli.directory().write("plan.toml",
                        "step = [{run = 'call hello.Greeter.greet --node greeter-2', wait_after = '100ms'}]\n"
                        "[[call]]\nmethod = 'hello.Greeter.greet'");
  cli.run_ok("chaos plan.toml");
  CHECK(contains(cli.run("chaos plan.toml --served-by 'hello.Greeter: node:greeter-1'").err,
                 "call hello.Greeter.greet --node greeter-2: "));
}

TEST_CASE("chaos and dev send metadata with their calls") {
  const cli_fixture cli;
  // The scripted server fails a call if its metadata entry "method" is not empty and names another method.
  std::filesystem::create_directory(cli.directory().path() / "served");
  std::filesystem::copy_file(cli.hello_path() + "/hello.capnp", cli.directory().path() / "served/hello");
  const std::string script = "exec \"$TROUPE_BIN_DIR/troupe_scripted_server\" served \"$@\"\n";
  cli.directory().write_script("program.in", script);
  cli.directory().write("cluster.toml", "[[node]]\nname = 'own'\nrun = 'program'\nreplicas = 2\n");
  const running_dev dev(cli,
                        "--no-gateway --build 'cp -u program.in program' --call hello.Greeter.greet {} "
                        "--metadata method=other");
  dev.wait_for_event("started");

  const std::string plan = "step = [{wait_after = '100ms'}]\n[[call]]\nmethod = 'hello.Greeter.greet'\n";
  cli.directory().write("plain.plan", plan);
  cli.directory().write("metadata.plan", plan + "[metadata]\nmethod = 'other'");
  cli.run_ok("chaos plain.plan");
  CHECK(contains(cli.run("chaos plain.plan --metadata method=other").err, "differ from the script"));
  CHECK(contains(cli.run("chaos metadata.plan").err, "differ from the script"));
  cli.run_ok("chaos metadata.plan --metadata method=");

  cli.directory().write_script("program.in", script);
  CHECK(contains(dev.wait_for_event("restarted").at("message"), "differ from the script"));
}

TEST_CASE("call, bench and chaos can call for an end user") {
  const cli_fixture cli;
  cli.directory().write("cluster.toml",
                        "[[node]]\nname = 'greeter'\nrun = 'hello_greeter'\n"
                        "arguments = ['--allow', 'hello.Greeter.*: claim:roles=vip']\n");
  cli.run_ok("up --no-gateway .");
  const std::string vip = " --claim roles=vip --as-user ann";
  CHECK(contains(cli.run("call hello.Greeter.greet").err, "PERMISSION_DENIED"));
  CHECK(contains(cli.run("call hello.Greeter.greet --as-user ann").err, "PERMISSION_DENIED"));
  CHECK(contains(cli.run("call hello.Greeter.greet --claim roles=vip").err, "requires --as-user"));
  cli.run_ok("call hello.Greeter.greet" + vip);
  CHECK(cli.run_ok("bench -o json hello.Greeter.greet --duration 100ms" + vip).as_json().at("errors") == 0);

  cli.directory().write("plan.toml",
                        "step = [{wait_after = '100ms'}]\n[[call]]\nmethod = 'hello.Greeter.greet'\n");
  CHECK(contains(cli.run("chaos plan.toml").err, "PERMISSION_DENIED"));
  cli.run_ok("chaos plan.toml" + vip);
}
