// Tests that the `troupe` command stops a rollout at a replica that is not ready, and gives the reason.
#include <filesystem>
#include <string>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"
#include "running_dev.hpp"

namespace {

/// A project with three replicas of bank.Till, whose program is a script that runs the scripted server.
class rollout_fixture : public cli_fixture {
 public:
  rollout_fixture() {
    directory().write("cluster.toml", "[[node]]\nname = 'till'\nrun = 'program'\nreplicas = 3\n");
    write_release("Int64");
  }

  /// `type` is the type of the field `cents`, and `prefix` goes before the server's command.
  void write_release(const std::string& type, const std::string& prefix = "",
                     const std::string& file = "program") const {
    std::filesystem::create_directory(directory().path() / type);
    directory().write(type + "/till",
                      "@0xd5b1e7a2f0c34981;\nusing Troupe = import \"/troupe/annotations.capnp\";\n"
                      "interface Till $Troupe.service(\"bank.Till\") { pay @0 (cents :" +
                          type + ") -> (); }");
    directory().write_script(
        file, prefix + " exec \"$TROUPE_BIN_DIR/troupe_scripted_server\" " + type + " \"$@\"\n");
  }

  int pid_of(const std::string& node) const {
    const auto listing = run_ok("ps -o json").as_json();
    for (const auto& entry : listing.at("nodes"))
      if (entry.at("name") == node) return entry.at("pid").get<int>();
    return 0;
  }
};

}  // namespace

TEST_CASE_FIXTURE(rollout_fixture, "up gives the reason why a node has not become ready") {
  std::string prefix, reason;
  SUBCASE("its start hook fails") { prefix = "ON_START=fail", reason = "no price list"; }
  SUBCASE("it is not ready") { prefix = "ON_START=unready", reason = "bank.Till is not ready (no database)"; }
  SUBCASE("it has not joined") {
    prefix = "case \"$*\" in *till-3*) echo loading the index; exec sleep 20; esac;";
    reason = "till-3: it has not joined the cluster; the last lines of its log are:\n    loading the index";
  }
  write_release("Int64", prefix);
  const auto started = run("up . --no-gateway --timeout 3s");
  CHECK(started.exit_code != 0);
  CHECK_MESSAGE(contains(started.err, reason), started.err);
}

TEST_CASE_FIXTURE(rollout_fixture, "a rolling restart stops at a replica that is not ready") {
  run_ok("up . --no-gateway");
  const auto old_pid = pid_of("till-2");
  write_release("Int64", "ON_START=unready");
  CHECK(run("restart --rolling till", "timeout 3").out.empty());
  CHECK(pid_of("till-2") == old_pid);
  const std::string reason = "bank.Till is not ready (no database)";
  CHECK(contains(run("wait bank.Till --replicas 3 --timeout 100ms").err, "\n  till-1: " + reason));
  CHECK(contains(run_ok("members").out, reason));
  CHECK(contains(run_ok("services").out, "till-1 (not ready), till-2, till-3"));
}

TEST_CASE_FIXTURE(rollout_fixture,
                  "a rolling restart fails at once at a refused replica and names the field") {
  run_ok("up . --no-gateway");
  const auto old_pid = pid_of("till-2");
  write_release("Float64");
  const auto restarted = run("restart --rolling till");
  CHECK(restarted.exit_code == 1);
  CHECK(contains(restarted.err, "troupe down"));
  CHECK(pid_of("till-2") == old_pid);
  for (const auto& text :
       {restarted.err, run("wait bank.Till --replicas 3 --timeout 100ms").err, run_ok("members").out}) {
    CAPTURE(text);
    CHECK(contains(text, "bank.Till is refused"));
    CHECK(contains(text, "cents"));
  }
  CHECK(run_ok("services -o json").as_json().at("services")[0].at("unready").dump() ==
        R"({"till-1":"refused"})");
}

TEST_CASE_FIXTURE(rollout_fixture, "dev keeps the old replicas for as long as the new version is refused") {
  write_release("Int64", "", "program.in");
  const running_dev dev(*this, "--no-gateway --build 'cp -u program.in program'");
  dev.wait_for_event("started");
  const auto old_pid = pid_of("till-2");
  write_release("Float64", "", "program.in");
  const auto message = dev.wait_for_event("failed").at("message").get<std::string>();
  CHECK(contains(message, "cents"));
  CHECK(contains(message, "restart troupe dev"));
  directory().write("unused.hpp", "");  // This build leaves the program as it is.
  dev.wait_for_event("failed");
  CHECK(pid_of("till-2") == old_pid);
  write_release("Int64", "", "program.in");
  CHECK(dev.wait_for_event("restarted").at("nodes").dump() == R"(["till-1","till-2","till-3"])");
}
