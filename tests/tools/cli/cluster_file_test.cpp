// What a cluster file may say, and what is said of one that may not.
#include "local_cluster/cluster_file.hpp"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "scratch_folder.hpp"

using troupe::local::read_cluster_file;

TEST_CASE("a cluster file gives its groups in their order, with programs found beside it") {
  const scratch_folder here;
  const auto cart = here.write_program("shop_cart", "");
  here.write("cluster.toml", R"([cluster]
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
  for (const auto& path : {here.path(), here.path() / "cluster.toml"}) {
    const auto read = read_cluster_file(path);
    REQUIRE(read);
    CHECK(read->name == "shop");
    REQUIRE(read->groups.size() == 2);
    CHECK(read->groups[0].name == "cart");
    CHECK(read->groups[0].program == cart);
    CHECK(read->groups[0].replicas == 3);
    CHECK(read->groups[0].arguments == std::vector<std::string>{"--zone", "{n}"});
    CHECK(read->groups[1].program == "/bin/sh");
    CHECK(read->groups[1].replicas == 1);
    CHECK(read->groups[1].arguments.empty());
  }
}

TEST_CASE("a group says where its nodes run, and with what") {
  const scratch_folder here;
  here.write("own.toml", "");
  here.write("cluster.toml", R"([[node]]
name = 'a'
run = '/bin/sh'
replicas = 2
zone = "eu/a"
port = 7100
config = "own.toml"
working_directory = "data/{name}"
env = { DATABASE = "a-{n}" }
)");
  const auto read = read_cluster_file(here.path());
  REQUIRE_MESSAGE(read, read.error().message);
  const auto& group = read->groups[0];
  CHECK(group.arguments ==
        std::vector<std::string>{"--zone", "eu/a", "--config", (here.path() / "own.toml").string()});
  CHECK(group.first_port == 7100);
  CHECK(group.working_directory == here.path() / "data/{name}");
  CHECK(group.environment == std::vector<std::string>{"DATABASE=a-{n}"});
}

TEST_CASE("what a cluster file says of services goes to every node as an option") {
  const scratch_folder here;
  here.write("cluster.toml", R"([service."shop.Cart"]
policy = "consistent_hash"
weights = { load = 0.8, cost = 2 }
[service."shop.Payment"]
policy = "random"
[[node]]
name = 'a'
run = '/bin/sh'
)");
  const auto read = read_cluster_file(here.path());
  REQUIRE_MESSAGE(read, read.error().message);
  CHECK(read->services == std::vector<std::string>{"shop.Cart:policy=consistent_hash,cost=2,load=0.8",
                                                   "shop.Payment:policy=random"});
}

TEST_CASE("a cluster is private unless its file says otherwise") {
  const scratch_folder here;
  const auto read = [&](const std::string& cluster) {
    here.write("cluster.toml",
               "[cluster]\nname = 'c'\n" + cluster + "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
    return read_cluster_file(here.path());
  };
  CHECK_FALSE(read("")->insecure);
  CHECK_FALSE(read("insecure = false\n")->insecure);
  CHECK(read("insecure = true\n")->insecure);
  CHECK(read("insecure = 'yes'\n").error().message.find("line 3, column 12: insecure is true or false") !=
        std::string::npos);
}

TEST_CASE("rules of a cluster go to every node, and need certificates") {
  const scratch_folder here;
  const auto read = [&](const std::string& cluster) {
    here.write("cluster.toml",
               "[cluster]\nname = 'c'\n" + cluster + "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
    return read_cluster_file(here.path());
  };
  const std::string rules = "allow = ['shop.Payment.*: role:clerk']\nroles = ['clerk: client:ann']\n";
  const auto sound = read("certificates = true\n" + rules);
  REQUIRE_MESSAGE(sound, sound.error().message);
  CHECK(sound->certificates);
  CHECK(sound->groups.at(0).arguments ==
        std::vector<std::string>{
            "--roles=clerk: client:ann",
            "--allow=shop.Payment.*: role:clerk # " + (here.path() / "cluster.toml").string() + ":4"});
  const auto says = [&](const std::string& cluster, const char* what) {
    const auto refused = read(cluster);
    REQUIRE_FALSE(refused);
    CHECK_MESSAGE(refused.error().message.find(what) != std::string::npos, refused.error().message);
  };
  says(rules, "line 3, column 9: rules need to know who calls: write certificates = true");
  says("certificates = true\nallow = ['shop.Payment']\n",
       "line 4, column 9: invalid allow rule 'shop.Payment'");
  says("certificates = true\nallow = 'a.B.*: node:x'\n", "allow is a list of texts");
  says("certificates = true\ninsecure = true\n",
       "line 3, column 16: an insecure cluster has no certificates");
}

TEST_CASE("a program is looked for beside the running one, and on the PATH") {
  const scratch_folder here;
  here.write("cluster.toml",
             "[[node]]\nname = 'a'\nrun = 'troupe_test_tools'\n[[node]]\nname = 'b'\nrun = 'sh'\n");
  const auto read = read_cluster_file(here.path());
  REQUIRE(read);
  CHECK(read->groups[0].program == std::filesystem::read_symlink("/proc/self/exe"));
  CHECK(read->groups[1].program.filename() == "sh");
}

TEST_CASE("a cluster without a name has its folder's") {
  const scratch_folder here;
  here.write("cluster.toml", "[[node]]\nname = 'a'\nrun = '/bin/sh'\n");
  const auto read = read_cluster_file(here.path());
  REQUIRE(read);
  CHECK(read->name == here.path().filename());
}

TEST_CASE("an error names the file, the line, and what to write") {
  struct bad_file {
    std::string text;
    std::string where;
    std::string what;
  };
  const std::vector<bad_file> files = {
      {"[cluster", "line 1", "table header"},
      {"name = 'shop'\n", "line 1, column 1", "'name' means nothing here; there are cluster, service, node"},
      {"[service.'a']\npolicy = 'best'\n", "line 2, column 10",
       "\"best\" is no balancing policy. There are: "},
      {"[service.'a']\nweights = { cost = 99 }\n", "line 2, column 11", "balancing.weight.ejected"},
      {"[cluster]\nname = 'shop'\n", ": ", "there is no [[node]]"},
      {"cluster = 'shop'\n", "line 1", "write [cluster]"},
      {"[options]\nlog_fromat = 'json'\n", "line 2", "log_format"},
      {"[options]\nlisten = '127.0.0.1:7000'\n", "line 2", "troupe up says listen itself"},
      {"[cluster]\nname = 'a shop'\n", "line 2", "a cluster's name is 1 to 56 characters of"},
      {"[cluster]\nname = 5\n", "line 2", "a cluster's name is 1 to 56"},
      {"[cluster]\nnome = 'shop'\n", "line 2", "'nome' means nothing here; there are name"},
      {"[node]\nname = 'a'\n", "line 1", "write one for each program"},
      {"node = [1]\n", "line 1", "write [[node]]"},
      {"[[node]]\nrun = '/bin/sh'\n", "line 1", "this [[node]] has no name"},
      {"[[node]]\nname = ''\nrun = '/bin/sh'\n", "line 2", "a node's name is 1 to 56"},
      {"[[node]]\nname = 'a'\n", "line 1", "node 'a' has no program: write run"},
      {"[[node]]\nname = 'a'\nrun = 3\n", "line 3", "run is a text, the program of node 'a'"},
      {"[[node]]\nname = 'a'\nrun = 'no_such_thing'\n", "line 3", "there is no program 'no_such_thing' in "},
      {"[[node]]\nname = 'a'\nrun = '/no/thing'\n", "line 3", "there is no program /no/thing: build it"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 0\n", "line 4",
       "replicas is a whole number from 1"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 1.5\n", "line 4", "replicas is a whole number"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 1001\n", "line 4", "to 1000"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\narguments = 'x'\n", "line 4", "arguments is a list of texts"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\narguments = ['x', 1]\n", "line 4", "a list of texts"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nzones = 'b'\n", "line 4",
       "'zones' means nothing here; there are name, run, replicas, arguments, zone"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nzone = 5\n", "line 4", "zone is a text, such as"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nreplicas = 3\nport = 65534\n", "line 5", "port is a number"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nenv = { A = 1 }\n", "line 4", "A is a text"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\nconfig = 'no.toml'\n", "line 4", "there is no options file"},
      {"[[node]]\nname = 'a'\nrun = '/bin/sh'\n[[node]]\nname = 'a'\nrun = '/bin/sh'\n", "line 4",
       "there are two nodes 'a'"},
  };
  const scratch_folder here;
  for (const auto& bad : files) {
    CAPTURE(bad.text);
    const auto file = here.write("cluster.toml", bad.text);
    const auto read = read_cluster_file(file);
    REQUIRE_FALSE(read);
    const auto& said = read.error().message;
    CAPTURE(said);
    CHECK(said.find(file.string()) == 0);
    CHECK(said.find(bad.where) != std::string::npos);
    CHECK(said.find(bad.what) != std::string::npos);
  }
}

TEST_CASE("a file that is not there is not found, by its name") {
  const scratch_folder here;
  const auto read = read_cluster_file(here.path());
  REQUIRE_FALSE(read);
  CHECK(read.error().code == troupe::code::not_found);
  CHECK(read.error().message.find((here.path() / "cluster.toml").string()) != std::string::npos);
}
