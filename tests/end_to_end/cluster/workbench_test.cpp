// The command at a day's work: its manners, new, dev and chaos. tests/end_to_end/package builds what `new`
// writes.
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <sstream>
#include <string>

#include <doctest/doctest.h>

#include "desk.hpp"

namespace {

/// `troupe dev` beside the test.
class running_dev {
 public:
  running_dev(const desk& at, const std::string& arguments)
      : told_(::popen(("echo $$; exec timeout 60 \"$TROUPE_BIN_DIR/troupe\" dev -o json " +
                       at.folder().path().string() + " " + arguments)
                          .c_str(),
                      "r")),
        process_(std::stoi(next_line())) {}
  ~running_dev() {
    ::kill(process_, SIGTERM);
    ::pclose(told_);
  }

  json await(const std::string& event) const {
    for (;;)
      if (auto one = json::parse(next_line()); one.at("event") == event) return one;
  }

 private:
  std::string next_line() const {
    char line[8192];
    REQUIRE(std::fgets(line, sizeof line, told_) != nullptr);
    return line;
  }

  std::FILE* told_;
  pid_t process_;
};

}  // namespace

TEST_CASE(
    "alone the command shows its commands in groups, and it tells of slips in the format that was asked "
    "for") {
  const desk at;
  CHECK(has(at.succeeds("").out, "Run a cluster on this machine:\n  up "));
  CHECK(has(at.troupe("memebrs").err, "there is no command 'memebrs'; did you mean 'members'?"));
  CHECK(has(at.troupe("store chek").err, "did you mean 'check'?"));
  CHECK(has(at.troupe("ps --adress x").err, "did you mean 'address'?"));
  for (const auto* line : {"-o json bogus", "kill -o json", "ps --bogus --output=json", "ps -o json"}) {
    const auto told = at.troupe(line);
    CHECK(told.out.empty());
    CHECK(json::parse(told.err).at("exitCode").get<int>() == told.code);
  }
}

TEST_CASE("a cluster is found from below, called by a schema's file, and says what is set where") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  REQUIRE(at.troupe("restart --node greeter-1", "mkdir -p a/b && cd a/b && timeout 25").code == 0);
  const auto process = at.succeeds("ps -o json").read().at("nodes")[0].at("pid").dump();
  CHECK(std::filesystem::equivalent("/proc/" + process + "/cwd", at.folder().path()));

  CHECK(has(at.troupe("kill greter-1").err, "did you mean 'greeter-1'?"));
  CHECK(has(at.troupe("call hello.Greter.greet").err, "did you mean 'hello.Greeter'?"));
  CHECK(has(at.troupe("describe hello.Greeter.gret").err, "did you mean 'greet'?"));

  const auto renamed = "sed 's/(name/(who/' '" + at.hello() + "/hello.capnp' >own.capnp && timeout 25";
  CHECK(has(at.troupe(R"(call hello.Greeter.greet '{"who": "Bo"}' --idl own.capnp)", renamed).out,
            "Hello, Bo!"));
  CHECK(at.troupe("call shop.Cart.get --idl own.capnp").code == 3);

  at.succeeds("policy hello.Greeter dynamic_score --weight load=.8 --node greeter-2");
  const auto set = at.succeeds("policy hello.Greeter -o json").read();
  CHECK(set.at("setBy").dump() == R"({"greeter-1":"default","greeter-2":"runtime"})");
  CHECK(set.at("weights").dump() == R"({"greeter-1":[],"greeter-2":["load=0.8"]})");
  at.succeeds("policy hello.Greeter --reset");
  CHECK_FALSE(has(at.succeeds("policy hello.Greeter").out, "runtime"));

  at.succeeds("fault greeter-2 hello.Greeter --fail 100");
  const auto failure = json::parse(at.troupe(std::string(greet) + " --node greeter-2 -o json").err);
  CHECK(failure.at("/error/details/0/debug/attempts/0/node"_json_pointer).get<std::string>() == "greeter-2");
}

TEST_CASE("lines of a log are chosen by age, level and text, before the last ones are taken") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  CHECK(has(at.troupe("logs --since 10m").out, "ready"));
  at.succeeds("kill greeter-1");
  const std::string old = "2001-01-01 10:00:00.000 warning [n] tea is out\n  and milk\n";
  const std::string grave = R"({"time":"2201-01-01T10:00:00.000000Z","level":"error","message":"fire"})"
                            "\n";
  const std::string calm = "2201-02-01 10:00:00.000 info  [n] no error\n";
  at.folder().write(".troupe/hello/logs/greeter-1.log", old + grave + calm);
  CHECK(at.succeeds("logs greeter-1 --level warn").out == old + grave);
  CHECK(at.succeeds("logs greeter-1 --level warn -n 1").out == grave);
  CHECK(at.succeeds("logs greeter-1 --since 1h").out == grave + calm);
  CHECK(at.succeeds("logs --node greeter-1 --grep 'tea|coffee'").out == old);
  CHECK(at.troupe("logs --grep '('").code == 2);
}

TEST_CASE("a new project has a name and an interface of its own, and takes no file's place") {
  const desk at;
  const auto schema_of = [&](const std::string& name) {
    at.succeeds("new " + name);
    return (std::ostringstream() << std::ifstream(at.folder().path() / name / "greeter.capnp").rdbuf()).str();
  };
  const auto first = schema_of("deep/my-shop/");
  CHECK(has(first, "\"my-shop.Greeter\""));
  CHECK_FALSE(has(schema_of("other"), first.substr(0, first.find(';'))));
  CHECK(has(at.troupe("new other").err, "is there already"));
  CHECK(at.troupe("new 'a b'").code == 2);
}

TEST_CASE("dev restarts what has changed under calls, and what is broken costs one replica at most") {
  const desk at;
  const std::string sound = "exec \"$TROUPE_BIN_DIR/hello_greeter\" \"$@\"\n";
  const std::string own = "[[node]]\nname = 'own'\nrun = 'program'\nreplicas = 2\n";
  at.folder().write_program("program.in", sound);
  at.folder().write("cluster.toml", own + "[[node]]\nname = 'other'\nrun = 'hello_greeter'\n");
  {
    const running_dev dev(at, "--no-gateway --build 'sh -n program.in && cp -u program.in program'");
    dev.await("started");
    at.folder().write("unused.hpp", "");
    dev.await("unchanged");
    at.folder().write_program("program.in", "if");
    CHECK(has(dev.await("failed").at("message"), "program.in"));
    for (const auto* broken : {"exit 7", "exit 8"}) {
      at.folder().write_program("program.in", broken);
      CHECK(has(dev.await("failed").at("message"), "own-1 has ended"));
      CHECK(at.state_of("own-2") == "running");
    }
    at.folder().write_program("program.in", sound);
    const auto mended = dev.await("restarted");
    CHECK(mended.at("nodes").dump() == R"(["own-1","own-2"])");
    CHECK(mended.at("calls").get<int>() > 0);
    CHECK(mended.at("errors").get<int>() == 0);
    at.folder().write("cluster.toml", own);
    dev.await("started");
    CHECK(at.state_of("other-1") == "absent");
  }
  CHECK_FALSE(std::filesystem::exists(at.folder().path() / ".troupe"));
}

TEST_CASE("a plan is checked before it does harm, is judged by its calls, and cleans up whatever happens") {
  const desk at;
  at.succeeds("up --no-gateway " + at.hello());
  const auto play = [&](const std::string& plan) {
    at.folder().write("plan.toml", plan + "\n[[call]]\nmethod = 'hello.Greeter.greet'\n");
    return at.troupe("chaos plan.toml -o json");
  };
  CHECK(has(play("step = [{run = 'kill greeter-1'}, {run = 'restrat greeter-1'}]").err,
            "did you mean 'restart'?"));
  CHECK(has(play("step = [{run = 'kill greeter-1'}, {run = 'scale greeter 5'}]").err, "is not GROUP=N"));
  CHECK(at.state_of("greeter-1") == "running");
  CHECK(has(play("step = [{}]\nexpect.erors = 1").err, "line 2: expect.erors means nothing"));
  CHECK(has(play("step = [{run = 'logs -f', timeout = '50ms'}]").err, "not done within"));
  CHECK(has(play("step = [{wait_after = '200ms'}]\nexpect.p99 = '1us'").err, "in step 1 p99 is"));
  at.folder().write("greeter-notes", "");
  CHECK(play("step = [{run = 'fault --node greeter-1 --from greeter-*', wait_after = '100ms'}]").code == 0);
  at.folder().write("plan.toml",
                    "step = [{run = 'pause --node greeter-1', wait_after = '1m'}]\nfinally = ['resume "
                    "greeter-1']\n[[call]]\nmethod = 'hello.Greeter.greet'");
  (void)at.troupe("chaos plan.toml", "timeout --foreground --signal HUP 1");
  CHECK(at.state_of("greeter-1") == "running");
  CHECK(play("step = [{run = 'kill greeter-1', wait_after = '200ms'}]").code == 0);

  const auto noticed =
      play("step = [{run = 'fault greeter-2 hello.Greeter --fail 100', wait_after = '200ms'}]");
  CHECK(noticed.code == 1);
  CHECK(noticed.read().at("errors").get<int>() > 0);

  CHECK(has(play("step = [{run = 'kill nobody'}, {run = 'down'}]\nfinally = ['restart greeter-1']").err,
            "no node 'nobody'"));
  CHECK(at.state_of("greeter-1") == "running");
}
