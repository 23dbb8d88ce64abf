// Tests how a local cluster starts, signals, stops and identifies its processes. The node programs are shell
// scripts, so these tests do not check that a node serves requests.
#include "local_cluster/local_cluster.hpp"

#include <array>
#include <chrono>
#include <csignal>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <vector>

#include <doctest/doctest.h>
#include <pty.h>
#include <sys/wait.h>
#include <unistd.h>

#include "local_cluster/cluster_state.hpp"
#include "support/scratch_directory.hpp"

using namespace troupe::local;
using namespace std::chrono_literals;

namespace {

constexpr const char* sleeping_script = "echo \"$@\"\nexec sleep 60\n";
constexpr const char* sigterm_ignoring_script = "trap '' TERM\necho up\nwhile :; do sleep 0.02; done\n";

std::string contents_of(const std::filesystem::path& file) {
  std::ifstream stream(file);
  return {std::istreambuf_iterator<char>(stream), {}};
}

template <class Condition>
bool eventually(Condition condition, std::chrono::milliseconds timeout = 5s) {
  for (const auto deadline = std::chrono::steady_clock::now() + timeout;
       std::chrono::steady_clock::now() < deadline;) {
    if (condition()) return true;
    std::this_thread::sleep_for(2ms);
  }
  return false;
}

cluster_file make_cluster_file(const std::filesystem::path& program, unsigned replicas,
                               std::vector<std::string> arguments = {}) {
  return {.name = "test", .groups = {{"one", program, replicas, std::move(arguments)}}, .insecure = true};
}

}  // namespace

namespace {

/// A running cluster of three processes that print their arguments and then sleep.
struct three_replica_fixture {
  three_replica_fixture() {
    REQUIRE(cluster);
    nodes = cluster->nodes();
    REQUIRE(nodes.size() == 3);
    const auto expected =
        "--name one-2 --cluster test --listen " + nodes[1].address + " --join " + nodes[0].address +
        " --join " + nodes[2].address + " --log-level warn --allow-faults true --state-directory " +
        (nodes[1].log.parent_path().parent_path() / "nodes/one-2").string() + " --shard 2/3\n";
    REQUIRE(eventually([&] { return contents_of(nodes[1].log) == expected; }));
  }

  scratch_directory scratch;
  cluster_file file =
      make_cluster_file(scratch.write_script("program", sleeping_script), 3, {"--shard", "{n}/{replicas}"});
  std::filesystem::path state = scratch.path() / "state";
  troupe::result<local_cluster> cluster = local_cluster::up(file, {state, lifetime::bound, "warn"});
  std::vector<node_status> nodes;
};

}  // namespace

TEST_CASE("each replica starts with its own name and address and with the others as seeds") {
  const three_replica_fixture fixture;
  CHECK(fixture.cluster->addresses().size() == 3);
  const auto& second = fixture.nodes[1];
  CHECK(second.name == "one-2");
  CHECK(second.state == process_state::running);
  CHECK(second.address != fixture.nodes[0].address);
}

TEST_CASE("stopping a cluster leaves no processes or files") {
  three_replica_fixture fixture;
  const auto force_killed = fixture.cluster->down(10s);
  REQUIRE(force_killed);
  CHECK(force_killed->empty());
  for (const auto& node : fixture.nodes) CHECK(inspect_process(node.process).state == process_state::exited);
  CHECK_FALSE(std::filesystem::exists(fixture.state));
  CHECK(fixture.cluster->nodes().empty());
}

TEST_CASE("a cluster that is opened a second time shares its state with the first handle") {
  three_replica_fixture fixture;
  auto reopened = local_cluster::open(fixture.state);
  REQUIRE(reopened);
  CHECK(reopened->name() == "test");
  REQUIRE(reopened->kill("one-1", SIGKILL));
  const auto killed = fixture.cluster->find("one-1");
  REQUIRE(killed);
  CHECK(killed->state == process_state::exited);
  CHECK(killed->exit_reason == "killed by SIGKILL");
  CHECK(fixture.cluster->addresses().size() == 2);

  const auto second_kill = fixture.cluster->kill("one-1", SIGTERM);
  REQUIRE_FALSE(second_kill);
  CHECK(second_kill.error().code == troupe::code::failed_precondition);
  REQUIRE(fixture.cluster->restart("one-1"));
  CHECK(reopened->find("one-1").value().state == process_state::running);
  CHECK(reopened->find("one-1").value().address == fixture.nodes[0].address);
}

TEST_CASE("a cluster cannot start in the directory of a running cluster") {
  const three_replica_fixture fixture;
  const auto rejected = local_cluster::up(fixture.file, {fixture.state, lifetime::bound});
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().code == troupe::code::already_exists);
  CHECK(fixture.cluster->addresses().size() == 3);
}

TEST_CASE("replicas can be added and removed") {
  three_replica_fixture fixture;
  const auto added = fixture.cluster->add("one");
  REQUIRE(added);
  CHECK(*added == "one-4");
  CHECK(eventually([&] {
    return contents_of(fixture.cluster->find("one-4").value().log).find("--shard 4/4") != std::string::npos;
  }));
  REQUIRE(fixture.cluster->remove("one-4"));
  CHECK_FALSE(fixture.cluster->find("one-4"));
  CHECK(fixture.cluster->groups().front().replicas == 3);
  const auto unknown_group = fixture.cluster->add("two");
  REQUIRE_FALSE(unknown_group);
  CHECK(unknown_group.error().message == "cluster test has no group 'two'; its groups are one");
}

TEST_CASE("a paused replica is listed last and still shuts down gracefully") {
  three_replica_fixture fixture;
  REQUIRE(fixture.cluster->pause("one-1"));
  CHECK(eventually([&] { return fixture.cluster->find("one-1").value().state == process_state::paused; }));
  CHECK(fixture.cluster->addresses() ==
        std::vector{fixture.nodes[1].address, fixture.nodes[2].address, fixture.nodes[0].address});
  const auto force_killed = fixture.cluster->down(10s);
  REQUIRE(force_killed);
  CHECK(force_killed->empty());
}

TEST_CASE("a process that does not exit in time is killed and reported") {
  const scratch_directory scratch;
  auto cluster =
      local_cluster::up(make_cluster_file(scratch.write_script("program", sigterm_ignoring_script), 1),
                        {scratch.path() / "s", lifetime::bound});
  REQUIRE(cluster);
  REQUIRE(eventually([&] { return contents_of(cluster->nodes()[0].log) == "up\n"; }));
  const auto process = cluster->nodes()[0].process;
  const auto force_killed = cluster->down(100ms);
  REQUIRE(force_killed);
  CHECK(*force_killed == std::vector<std::string>{"one-1"});
  CHECK(inspect_process(process).state == process_state::exited);
}

TEST_CASE("the exit reason of a child process is reported and remembered") {
  const scratch_directory scratch;
  auto cluster = local_cluster::up(make_cluster_file(scratch.write_script("program", "exit 3\n"), 1),
                                   {scratch.path() / "s", lifetime::bound});
  REQUIRE(cluster);
  REQUIRE(eventually([&] { return cluster->nodes()[0].state == process_state::exited; }));
  CHECK(cluster->nodes()[0].exit_reason == "exited with code 3");
  CHECK(cluster->nodes()[0].exit_reason == "exited with code 3");
}

TEST_CASE("a bound cluster cleans up when it is destroyed or when a program fails to start") {
  const scratch_directory scratch;
  process_id process;
  {
    auto cluster = local_cluster::up(make_cluster_file(scratch.write_script("program", sleeping_script), 1),
                                     {scratch.path() / "s", lifetime::bound});
    REQUIRE(cluster);
    process = cluster->nodes()[0].process;
  }
  CHECK(inspect_process(process).state == process_state::exited);
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "s"));

  auto file = make_cluster_file(scratch.path() / "program", 2);
  file.groups.push_back({"two", scratch.write("no_program", ""), 1, {}});
  const auto failed = local_cluster::up(file, {scratch.path() / "s", lifetime::bound});
  REQUIRE_FALSE(failed);
  CHECK(failed.error().message.find("no_program: exec: Permission denied") != std::string::npos);
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "s"));
}

TEST_CASE("a process that reuses the pid of another is not signaled") {
  const scratch_directory scratch;
  const auto started =
      start_process({scratch.write_script("program", sleeping_script), {}, scratch.path() / "log"});
  REQUIRE(started);
  auto same_pid = *started;
  ++same_pid.start_ticks;
  CHECK_FALSE(send_signal(same_pid, SIGKILL));
  CHECK(inspect_process(same_pid).state == process_state::exited);
  CHECK(inspect_process(*started).state == process_state::running);
  CHECK(send_signal(*started, SIGKILL));
  CHECK(eventually([&] { return inspect_process(*started).state == process_state::exited; }));
}

TEST_CASE("a process has not exited while any of its threads is running") {
  const scratch_directory scratch;
  const auto started = start_process({*find_program("python3"),
                                      {"-c",
                                       "import ctypes, threading, time\n"
                                       "threading.Thread(target=time.sleep, args=[60]).start()\n"
                                       "ctypes.CDLL(None).pthread_exit(None)"},
                                      scratch.path() / "log"});
  REQUIRE(started);
  const auto stat_file = "/proc/" + std::to_string(started->pid) + "/stat";
  REQUIRE(eventually([&] { return contents_of(stat_file).find(") Z ") != std::string::npos; }, 30s));
  CHECK(inspect_process(*started).state == process_state::running);
  CHECK(send_signal(*started, SIGKILL));
  CHECK(eventually([&] { return inspect_process(*started).state == process_state::exited; }));
}

TEST_CASE("a started process survives Ctrl-C and the closing of its terminal") {
  const scratch_directory scratch;
  const process_spec spec{scratch.write_script("program", sleeping_script), {}, scratch.path() / "log"};
  std::array<int, 2> pipe_fds{};
  REQUIRE(::pipe(pipe_fds.data()) == 0);
  int terminal = -1;
  const auto parent = ::forkpty(&terminal, nullptr, nullptr, nullptr);
  REQUIRE(parent >= 0);
  if (parent == 0) {
    ::signal(SIGINT, SIG_DFL);
    const auto started = start_process(spec);
    const auto started_id = started ? *started : process_id{};
    (void)!::write(pipe_fds[1], &started_id, sizeof started_id);
    ::pause();
    ::_exit(0);
  }
  ::close(pipe_fds[1]);
  process_id process;
  REQUIRE(::read(pipe_fds[0], &process, sizeof process) == sizeof process);
  constexpr char interrupt = 3;
  REQUIRE(::write(terminal, &interrupt, 1) == 1);
  int status = 0;
  REQUIRE(::waitpid(parent, &status, 0) == parent);
  CHECK(WTERMSIG(status) == SIGINT);
  ::close(terminal);
  ::close(pipe_fds[0]);
  CHECK_FALSE(eventually([&] { return inspect_process(process).state == process_state::exited; }, 100ms));
  CHECK(send_signal(process, SIGKILL));
}

TEST_CASE("the cluster state survives a save and a load") {
  const scratch_directory scratch;
  cluster_state state{"shop",
                      "warn",
                      lifetime::bound,
                      {{"cart", "/bin/cart", 2, {"--note", "a \"quoted\"\n"}}},
                      {"shop.Cart:policy=by_load"},
                      {}};
  state.nodes.push_back({"cart-2", "cart", 2, 65535, {4321, 9'007'199'254'740'993u}, -1, "killed"});
  REQUIRE(save_state(scratch.path(), state));
  const auto loaded = load_state(scratch.path());
  REQUIRE(loaded);
  CHECK(loaded->cluster == "shop");
  CHECK(loaded->log_level == "warn");
  CHECK(loaded->lifetime == lifetime::bound);
  REQUIRE(loaded->groups.size() == 1);
  CHECK(loaded->groups[0].program == "/bin/cart");
  CHECK(loaded->groups[0].replicas == 2);
  CHECK(loaded->groups[0].arguments == state.groups[0].arguments);
  CHECK(loaded->services == state.services);
  REQUIRE(loaded->nodes.size() == 1);
  CHECK(loaded->nodes[0].name == "cart-2");
  CHECK(loaded->nodes[0].port == 65535);
  CHECK(loaded->nodes[0].process.pid == 4321);
  CHECK(loaded->nodes[0].process.start_ticks == 9'007'199'254'740'993u);
  CHECK(loaded->nodes[0].started_micros == -1);
  CHECK(loaded->nodes[0].exit_reason == "killed");

  state.cluster = "\xff";
  CHECK(save_state(scratch.path(), state).error().code == troupe::code::invalid_argument);
  CHECK(load_state(scratch.path()).value().cluster == "shop");
}

TEST_CASE("the state file is private and is rejected if another user owns it") {
  const scratch_directory scratch;
  REQUIRE(save_state(scratch.path(), cluster_state{.cluster = "test"}));
  // The file contains the programs to run and their arguments, so other users must not read or supply it.
  const auto file = scratch.path() / "state.json";
  CHECK((std::filesystem::status(file).permissions() & std::filesystem::perms::all) ==
        (std::filesystem::perms::owner_read | std::filesystem::perms::owner_write));
  CHECK(load_state(scratch.path()));
  if (::chown(file.c_str(), 65534, 65534) != 0) return;  // only root can change the owner
  const auto loaded = load_state(scratch.path());
  REQUIRE_FALSE(loaded);
  CHECK(loaded.error().message.find("belongs to another user") != std::string::npos);
}

TEST_CASE("a corrupt state file is rejected with the name of the invalid field") {
  const scratch_directory scratch;
  cluster_state state{"shop", "warn", lifetime::bound, {{"cart", "/bin/cart", 2, {"--x"}}}, {}};
  state.nodes.push_back({"cart-1", "cart", 1, 7000, {4321, 1}, 1, ""});
  REQUIRE(save_state(scratch.path(), state));
  const auto valid_state = nlohmann::ordered_json::parse(contents_of(scratch.path() / "state.json"));
  const auto load_error = [&](const std::string& text) {
    scratch.write("state.json", text);
    const auto loaded = load_state(scratch.path());
    REQUIRE_FALSE(loaded);
    CHECK(loaded.error().code == troupe::code::data_loss);
    return loaded.error().message;
  };
  const auto load_error_with_field = [&](const char* field, const nlohmann::ordered_json& value) {
    CAPTURE(field);
    auto corrupt_state = valid_state;
    corrupt_state.at(nlohmann::ordered_json::json_pointer(field)) = value;
    return load_error(corrupt_state.dump());
  };
  const auto contains = [](const std::string& text, const char* part) {
    return text.find(part) != std::string::npos;
  };
  CHECK(contains(load_error("{\"cluster\":}"), "line 1"));
  CHECK(contains(load_error(""), "is corrupt"));
  CHECK(contains(load_error("[]"), "cluster is missing"));
  CHECK(contains(load_error("7"), "cluster is missing"));
  CHECK(contains(load_error("{\"cluster\": \"shop\"}"), "logLevel is missing"));
  CHECK(contains(load_error_with_field("/bound", 1), "bound has the wrong type or is out of range"));
  CHECK(contains(load_error_with_field("/groups", "none"), "groups has the wrong type or is out of range"));
  CHECK(contains(load_error_with_field("/groups/0/arguments", {"a", 1}),
                 "groups[0].arguments has the wrong type or is out of range"));
  CHECK(contains(load_error_with_field("/groups/0/replicas", -1),
                 "groups[0].replicas has the wrong type or is out of range"));
  CHECK(contains(load_error_with_field("/nodes/0", "cart-1"), "nodes[0].name is missing"));
  CHECK(contains(load_error_with_field("/nodes/0/port", 65536),
                 "nodes[0].port has the wrong type or is out of range"));
  CHECK(contains(load_error_with_field("/nodes/0/pid", 1e30),
                 "nodes[0].pid has the wrong type or is out of range"));
}

TEST_CASE("a program never runs if its parent dies or fails before recording the process") {
  const scratch_directory scratch;
  const process_spec spec{scratch.write_script("program", "touch \"$0.ran\"\n"), {}, scratch.path() / "log"};
  std::array<int, 2> pipe_fds{};
  REQUIRE(::pipe(pipe_fds.data()) == 0);
  const auto parent = ::fork();
  REQUIRE(parent >= 0);
  if (parent == 0) {
    (void)start_process(spec, [&](process_id child) -> troupe::result<void> {
      (void)!::write(pipe_fds[1], &child, sizeof child);
      (void)::raise(SIGKILL);
      return {};
    });
    ::_exit(0);
  }
  process_id process;
  REQUIRE(::read(pipe_fds[0], &process, sizeof process) == sizeof process);
  for (const int fd : pipe_fds) ::close(fd);
  REQUIRE(::waitpid(parent, nullptr, 0) == parent);
  CHECK(eventually([&] { return inspect_process(process).state == process_state::exited; }));
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "program.ran"));

  const auto rejected = start_process(spec, [](process_id) -> troupe::result<void> {
    return troupe::error{troupe::code::unavailable, "cannot record the process"};
  });
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().message == "cannot record the process");
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "program.ran"));
}

TEST_CASE("up and down delete only the files that up created") {
  const scratch_directory scratch;
  const auto program = scratch.write_script("program", sleeping_script);
  auto file = make_cluster_file(program, 1);
  for (const auto* name : {"..", ".", "a/b", ""}) {
    file.name = name;
    const auto rejected = local_cluster::up(file, {scratch.path(), lifetime::bound});
    REQUIRE_FALSE(rejected);
    CHECK(rejected.error().message.find("is not a valid cluster name") != std::string::npos);
  }
  file.name = "test";
  std::filesystem::create_directory(scratch.path() / "logs");
  const auto rejected = local_cluster::up(file, {scratch.path(), lifetime::bound});
  REQUIRE_FALSE(rejected);
  CHECK(rejected.error().message.find("contains unrelated files") != std::string::npos);
  CHECK(std::filesystem::exists(scratch.path() / "logs"));

  auto cluster = local_cluster::up(file, {scratch.path() / "own", lifetime::bound});
  REQUIRE(cluster);
  scratch.write("own/notes.txt", "mine");
  CHECK(cluster->down(1s));
  CHECK(contents_of(scratch.path() / "own" / "notes.txt") == "mine");
  CHECK_FALSE(std::filesystem::exists(scratch.path() / "own" / "logs"));
}
