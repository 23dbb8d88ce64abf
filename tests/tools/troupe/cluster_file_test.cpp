// Tests the parsing and validation of cluster.toml.
#include "local_cluster/cluster_file.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "support/scratch_directory.hpp"

using troupe::local::read_cluster_file;

TEST_CASE("node groups keep their order and programs are found next to the cluster file") {
  const scratch_directory scratch;
  const auto cart = scratch.write_script("shop_cart", "");
  scratch.write("cluster.toml", R"([cluster]
name = "shop"
[[node]]
name = "cart"
run = "shop_cart"
replicas = 3
arguments = ["--zone", "{n}"]
[[node]]
name = "web"
run = "/bin/sh"
)");
  for (const auto& path : {scratch.path(), scratch.path() / "cluster.toml"}) {
    const auto parsed = read_cluster_file(path);
    REQUIRE(parsed);
    CHECK(parsed->name == "shop");
    REQUIRE(parsed->groups.size() == 2);
    CHECK(parsed->groups[0].name == "cart");
    CHECK(parsed->groups[0].program == cart);
    CHECK(parsed->groups[0].replicas == 3);
    CHECK(parsed->groups[0].arguments == std::vector<std::string>{"--zone", "{n}"});
    CHECK(parsed->groups[1].program == "/bin/sh");
    CHECK(parsed->groups[1].replicas == 1);
    CHECK(parsed->groups[1].arguments.empty());
  }
}

TEST_CASE("a node group can set its zone and port and its process environment") {
  const scratch_directory scratch;
  scratch.write("own.toml", "");
  scratch.write("cluster.toml", R"([[node]]
name = 'a'
run = '/bin/sh'
replicas = 2
zone = "eu/a"
port = 7100
config = "own.toml"
working_directory = "data/{name}"
env = { DATABASE = "a-{n}" }
)");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  const auto& group = parsed->groups[0];
  CHECK(group.arguments ==
        std::vector<std::string>{"--zone", "eu/a", "--config", (scratch.path() / "own.toml").string()});
  CHECK(group.first_port == 7100);
  CHECK(group.working_directory == scratch.path() / "data/{name}");
  CHECK(group.environment == std::vector<std::string>{"DATABASE=a-{n}"});
}

TEST_CASE("the arguments after a double dash are not options of the node") {
  const scratch_directory scratch;
  scratch.write("cluster.toml", R"([options]
log_level = "warn"
[[node]]
name = 'a'
run = '/bin/sh'
zone = "eu/a"
arguments = ["--", "server", "--name", "{name}", "--log-level=debug"]
)");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->groups[0].arguments == std::vector<std::string>{"--log_level=warn", "--zone", "eu/a", "--",
                                                                "server", "--name", "{name}",
                                                                "--log-level=debug"});
}

TEST_CASE("a group overrides the options of the cluster, but adds to its rules") {
  const scratch_directory scratch;
  scratch.write("cluster.toml", R"([options]
zone = "eu/a"
inherited_metadata = []
roles = ["clerk: client:ann"]
[program]
batch = 10
ratio = 0.5
[[node]]
name = 'a'
run = '/bin/sh'
zone = "eu/b"
arguments = ["--inherited-metadata", "tenant", "--roles=boss: client:bob", "--batch=3"]
)");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->groups[0].arguments ==
        std::vector<std::string>{"--roles=clerk: client:ann", "--ratio=0.5", "--inherited-metadata", "tenant",
                                 "--roles=boss: client:bob", "--batch=3", "--zone", "eu/b"});
}

TEST_CASE("service tables become options for every node") {
  const scratch_directory scratch;
  scratch.write("cluster.toml", R"([service."shop.Cart"]
policy = "consistent_hash"
weights = { load = 0.8, cost = 2 }
[service."shop.Payment"]
policy = "by_load"
[[node]]
name = 'a'
run = '/bin/sh'
)");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->services == std::vector<std::string>{"shop.Cart:policy=consistent_hash,cost=2,load=0.8",
                                                     "shop.Payment:policy=by_load"});
}

TEST_CASE("a cluster is secure unless its file sets insecure") {
  const scratch_directory scratch;
  const auto read_with = [&](const std::string& cluster_keys) {
    scratch.write("cluster.toml",
                  "[cluster]\nname = 'c'\n" + cluster_keys + "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
    return read_cluster_file(scratch.path());
  };
  CHECK_FALSE(read_with("").value().insecure);
  CHECK_FALSE(read_with("insecure = false\n").value().insecure);
  CHECK(read_with("insecure = true\n").value().insecure);
  CHECK(read_with("insecure = 'yes'\n")
            .error()
            .message.find("line 3, column 12: insecure must be true or false") != std::string::npos);
}

TEST_CASE("authorization rules are passed to every node and require certificates") {
  const scratch_directory scratch;
  const auto read_with = [&](const std::string& cluster_keys) {
    scratch.write("cluster.toml",
                  "[cluster]\nname = 'c'\n" + cluster_keys + "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
    return read_cluster_file(scratch.path());
  };
  const std::string rules = "allow = ['shop.Payment.*: role:clerk']\nroles = ['clerk: client:ann']\n";
  const auto valid = read_with("certificates = true\n" + rules);
  REQUIRE_MESSAGE(valid, valid.error().message);
  CHECK(valid->certificates);
  CHECK(valid->groups.at(0).arguments ==
        std::vector<std::string>{
            "--roles=clerk: client:ann",
            "--allow=shop.Payment.*: role:clerk # " + (scratch.path() / "cluster.toml").string() + ":4"});
  const auto check_error = [&](const std::string& cluster_keys, const char* expected_message) {
    const auto rejected = read_with(cluster_keys);
    REQUIRE_FALSE(rejected);
    CHECK_MESSAGE(rejected.error().message.find(expected_message) != std::string::npos,
                  rejected.error().message);
  };
  check_error(rules,
              "line 3, column 9: authorization rules require authenticated callers; set certificates = true");
  check_error("certificates = true\nallow = ['shop.Payment']\n",
              "line 4, column 9: invalid allow rule 'shop.Payment'");
  check_error("certificates = true\nallow = 'a.B.*: node:x'\n", "allow must be a list of strings");
  check_error("certificates = true\ninsecure = true\n",
              "line 3, column 16: 'insecure' and 'certificates' cannot both be true");
}

TEST_CASE("a program is also found next to the running executable and on the PATH") {
  const scratch_directory scratch;
  scratch.write(
      "cluster.toml",
      "[[node]]\nname = 'a'\nrun = 'troupe_test_command_libraries'\n[[node]]\nname = 'b'\nrun = 'sh'\n");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE(parsed);
  CHECK(parsed->groups[0].program == std::filesystem::read_symlink("/proc/self/exe"));
  CHECK(parsed->groups[1].program.filename() == "sh");
}

TEST_CASE("the cluster name defaults to the directory name") {
  const scratch_directory scratch;
  scratch.write("cluster.toml", "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE(parsed);
  CHECK(parsed->name == scratch.path().filename());
}

namespace {

struct invalid_file {
  std::string text;
  std::string expected_location;
  std::string expected_message;
};

}  // namespace

TEST_CASE("an error in a cluster file names the file and line and explains the fix") {
  const std::vector<invalid_file> files = {
      {"[cluster", "line 1", "table header"},
      {"name = 'shop'\n", "line 1, column 1", "unknown key 'name'; valid keys are cluster, service, program"},
      {"[service.'a']\npolicy = 'best'\n", "line 2, column 10",
       "unknown balancing policy \"best\"; valid policies: "},
      {"[service.'a']\nweights = { cost = 99 }\n", "line 2, column 11", "the sum of the balancing.weight"},
      {"[cluster]\nname = 'shop'\n", ": ", "no [[node]] table"},
      {"cluster = 'shop'\n", "line 1", "write [cluster]"},
      {"[options]\nlog_fromat = 'json'\n", "line 2", "log_format"},
      {"[options]\nlisten = '127.0.0.1:7000'\n", "line 2", "the option 'listen' is set by 'troupe up'"},
      {"[cluster]\nname = 'a shop'\n", "line 2", "the cluster name must be 1 to 56 characters from"},
      {"[cluster]\nname = 5\n", "line 2", "the cluster name must be 1 to 56"},
      {"[cluster]\nnome = 'shop'\n", "line 2", "unknown key 'nome'; valid keys are name"},
      {"[node]\nname = 'a'\n", "line 1", "add one for each program"},
      {"node = [1]\n", "line 1", "write [[node]]"},
      {"[[node]]\nrun = '/bin/sh'\n", "line 1", "this [[node]] has no name"},
      {"[[node]]\nname = ''\nrun = '/bin/sh'\n", "line 2", "the node name must be 1 to 56"},
      {"[[node]]\nname = 'a'\n", "line 1", "node 'a' has no program; add run"},
      {"[[node]]\nname = 'a'\nrun = 3\n", "line 3",
       "'run' must be a non-empty string that names the program of node 'a'"},
      {"[[node]]\nname = 'a'\nrun = 'no_such_thing'\n", "line 3",
       "cannot find the program 'no_such_thing' in "},
      {"[[node]]\nname = 'a'\nrun = '/no/thing'\n", "line 3", "cannot find the program /no/thing; build it"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 0\n", "line 4",
       "'replicas' must be an integer from 1"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 1.5\n", "line 4", "'replicas' must be an integer"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 1001\n", "line 4", "to 1000"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\narguments = 'x'\n", "line 4",
       "arguments must be a list of strings"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\narguments = ['x', 1]\n", "line 4", "a list of strings"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nzones = 'b'\n", "line 4",
       "unknown key 'zones'; valid keys are name, run, replicas, arguments, zone"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nzone = 5\n", "line 4",
       "zone must be a non-empty string, for example"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 3\nport = 65534\n", "line 5",
       "'port' must be an integer"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nenv = { A = 1 }\n", "line 4", "A must be a string"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nconfig = 'no.toml'\n", "line 4",
       "cannot find the options file"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\n[[node]]\nname = 'a'\nrun = '/bin/sh'\n", "line 4",
       "duplicate node name 'a'"},
  };
  const scratch_directory scratch;
  for (const auto& invalid : files) {
    CAPTURE(invalid.text);
    const auto file = scratch.write("cluster.toml", invalid.text);
    const auto parsed = read_cluster_file(file);
    REQUIRE_FALSE(parsed);
    const auto& message = parsed.error().message;
    CAPTURE(message);
    CHECK(message.find(file.string()) == 0);
    CHECK(message.find(invalid.expected_location) != std::string::npos);
    CHECK(message.find(invalid.expected_message) != std::string::npos);
  }
}

TEST_CASE("a missing cluster file is reported as not found with its path") {
  const scratch_directory scratch;
  const auto parsed = read_cluster_file(scratch.path());
  REQUIRE_FALSE(parsed);
  CHECK(parsed.error().code == troupe::code::not_found);
  CHECK(parsed.error().message.find((scratch.path() / "cluster.toml").string()) != std::string::npos);
}
