// Tests for reading node options: precedence between sources, validation, and error messages.
#include "router/calls/options.hpp"

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/options/node_options.hpp>

#include "node/config/registry.hpp"

using namespace troupe;

namespace {

/// A temporary file that is removed on destruction.
class temp_file {
 public:
  explicit temp_file(const std::string& text) {
    std::string name = "/tmp/troupe-options-XXXXXX";
    const int fd = ::mkstemp(name.data());
    REQUIRE(fd >= 0);
    ::close(fd);
    path_ = name;
    std::ofstream(path_) << text;
  }
  ~temp_file() { std::remove(path_.c_str()); }
  const std::string& path() const { return path_; }

 private:
  std::string path_;
};

result<command_line> parse_arguments(std::vector<const char*> arguments, const node_options& defaults = {}) {
  arguments.insert(arguments.begin(), "program");
  return read_command_line(static_cast<int>(arguments.size()), arguments.data(), defaults);
}

// Reads `text` as an options file, which must fail, and returns the error message without the leading path.
std::string file_error(const std::string& text) {
  const temp_file file(text);
  node_options options;
  const auto status = read_options_file(file.path(), options);
  REQUIRE_FALSE(status);
  CHECK(status.error().code == code::invalid_argument);
  CHECK(status.error().message.find(file.path()) == 0);
  return status.error().message.substr(file.path().size());
}

}  // namespace

TEST_CASE("a flag with an empty value does not take the next flag as its value") {
  const auto parsed =
      parse_arguments({"--state-directory", "", "--zone", "", "--name=ann"}, {.zone = "from-code"});
  REQUIRE(parsed);
  CHECK(parsed->options.name == "ann");
  CHECK(parsed->options.zone.empty());
}

TEST_CASE("a flag whose variable is unset does not silently disable its option") {
  for (const char* flag :
       {"--allow=", "--keyring=", "--gateway.client-ca=", "--config=", "--join=", "--zone="}) {
    const auto parsed = parse_arguments({flag, "--name=ann"});
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().message.find("requires a value") != std::string::npos);
  }
}

TEST_CASE("the command line overrides the file and the file overrides the program's defaults") {
  const temp_file file(
      "[node]\nname = \"from-file\"\ncluster = \"from-file\"\ndrain_timeout = \"3s\"\n"
      "join = [\"127.0.0.1:1\", \"host:2\"]\npool_threads = 7\nallow_faults = true\n");
  node_options defaults;
  defaults.name = defaults.cluster = defaults.zone = "from-code";
  const auto parsed = parse_arguments({"--config", file.path().c_str(), "--name", "from-line", "--policy",
                                       "round_robin", "--profile", "lan", "left", "over"},
                                      defaults);
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->options.name == "from-line");
  CHECK(parsed->options.cluster == "from-file");
  CHECK(parsed->options.zone == "from-code");
  CHECK(parsed->options.drain_timeout == 3s);
  CHECK(parsed->options.pool_threads == 7);
  CHECK(parsed->options.allow_faults);
  CHECK(parsed->options.profile == membership_profile::lan);
  CHECK(parsed->options.routing.policy == balancing::policy_kind::round_robin);
  CHECK(parsed->options.join == std::vector<std::string>{"127.0.0.1:1", "host:2"});
  CHECK(parsed->arguments == std::vector<std::string>{"left", "over"});
  const auto joined = parse_arguments({"--config", file.path().c_str(), "--join", "a:1,b:2"});
  REQUIRE(joined);
  CHECK(joined->options.join == std::vector<std::string>{"a:1", "b:2"});
}

TEST_CASE("authorization rules from several sources accumulate") {
  const temp_file file("[node]\nallow = ['shop.Cart.*: client:ann # a']\n");
  node_options defaults;
  defaults.trust.allow = {"shop.Desk.*: client:own"};
  const auto parsed =
      parse_arguments({"--config", file.path().c_str(), "--allow", "shop.Cart.get: client:bob"}, defaults);
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->options.trust.allow == std::vector<std::string>{"shop.Desk.*: client:own",
                                                                "shop.Cart.*: client:ann # a",
                                                                "shop.Cart.get: client:bob"});
}

TEST_CASE("a rule from a file is annotated with its location unless it has a comment") {
  const temp_file file(
      "[node]\nallow = [\n  'shop.Cart.*: client:ann',\n  'shop.Cart.*: client:bob # for a while']\n");
  const auto parsed = parse_arguments({"--config", file.path().c_str()});
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(parsed->options.trust.allow ==
        std::vector<std::string>{"shop.Cart.*: client:ann # " + file.path() + ":3",
                                 "shop.Cart.*: client:bob # for a while"});
}

TEST_CASE("the cluster key on the command line overrides the environment, which overrides the file") {
  const temp_file file("[node]\nkeyring = \"from-file\"\ncluster_key = \"from-file\"\n");
  REQUIRE(::setenv("TROUPE_CLUSTER_KEY", "from-environment", 1) == 0);
  const auto parsed = parse_arguments({"--config", file.path().c_str()});
  const auto overridden = parse_arguments({"--cluster-key", "from-line", "--keyring", "from-line"});
  REQUIRE(::unsetenv("TROUPE_CLUSTER_KEY") == 0);
  REQUIRE(parsed);
  CHECK(parsed->options.keyring == "from-file");
  CHECK(parsed->options.cluster_key == "from-environment");
  REQUIRE(overridden);
  CHECK(overridden->options.cluster_key == "from-line");
  CHECK(overridden->options.keyring == "from-line");
}

TEST_CASE("errors in an options file report the line and column") {
  CHECK(file_error("[node]\nname = \n").find(", line 2, column ") == 0);
  CHECK(file_error("") == " is empty; add a table such as [node] or [service.\"NAME\"]");
  CHECK(file_error("[other]\n").find(", line 1, column 2: unknown table [other]; valid tables are node, ") ==
        0);
  CHECK(file_error("[hosting]\n").find("move them under [service.\"NAME\"]") != std::string::npos);
  CHECK(
      file_error("[service.\"a\"]\npolicy = \"best\"\n")
          .find(", line 2, column 10: unknown balancing policy \"best\"; valid policies: dynamic_score, ") ==
      0);
  CHECK(file_error("[service.\"a\"]\nweights = { lod = 1 }\n")
            .find(", line 2, column 11: \"lod\" is not a score term. The valid terms are: cost, ") == 0);
  CHECK(file_error("[service.\"a\"]\nweights = { load = \"x\" }\n")
            .find("option weights.load is 'x': it must be a number, at least 0") != std::string::npos);
  CHECK(file_error("[service.\"a\"]\nweight = 1\n").find("valid options are 'policy', 'weights'") !=
        std::string::npos);
  CHECK(file_error("[service]\npolicy = \"by_load\"\n")
            .find("needs its own table, such as [service.\"shop.Cart\"]") != std::string::npos);
  CHECK(file_error("[node]\n\n  naem = \"x\"\n")
            .find(", line 3, column 10: unknown option 'naem'; did you mean 'name'?") == 0);
  CHECK(file_error("[node]\npool_threads = \"many\"\n") ==
        ", line 2, column 16: option pool_threads is 'many': it must be an integer, 0 to 256");
  CHECK(file_error("[node]\njoin = \"a:1\"\n").find(", line 2, column 8: join must be a list") == 0);
  CHECK(file_error("[node]\njoin = [1]\n").find("join must be a list of strings") != std::string::npos);
  CHECK(file_error("[node]\nname = 1.5\n").find("expected a string, an integer, true or false") !=
        std::string::npos);
  CHECK(file_error("[node]\ndrain_timeout = \"soon\"\n").find("soon") != std::string::npos);
  CHECK(file_error("[node]\nprofile = \"slow\"\n")
            .find("option profile is 'slow': it must be automatic, local or lan") != std::string::npos);
  CHECK(file_error("[node]\nallow_faults = \"maybe\"\n").find("true or false") != std::string::npos);
  CHECK(file_error("[node]\npolicy = \"best\"\n").find("best") != std::string::npos);
  node_options options;
  CHECK(read_options_file("/tmp/no-such-file.toml", options).error().code == code::not_found);
}

TEST_CASE("per-service options are merged and the command line takes precedence") {
  const temp_file file(
      "[service.\"shop.Cart\"]\npolicy = \"by_load\"\nweights = { load = 0.9, cost = 2 }\n"
      "[service.\"shop.Payment\"]\npolicy = \"round_robin\"\n");
  const auto parsed = parse_arguments({"--config", file.path().c_str(), "--service",
                                       "shop.Cart:policy=consistent_hash,cost=3", "--service",
                                       "shop.Other:zone=0", "left over"});
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  const router::options routing{parsed->options.routing};
  CHECK(routing.policy_of("shop.Cart") == balancing::policy_kind::consistent_hash);
  CHECK(routing.policy_of("shop.Payment") == balancing::policy_kind::round_robin);
  CHECK(routing.policy_of("shop.Other") == balancing::policy_kind::dynamic_score);
  CHECK(routing.balancing_options_of("shop.Cart").weight.cost == 3);
  CHECK(routing.balancing_options_of("shop.Cart").weight.load == .9);
  CHECK(routing.balancing_options_of("shop.Other").weight.zone == 0);
  CHECK(parsed->arguments == std::vector<std::string>{"left over"});
  const auto bad_policy = parse_arguments({"--service", "shop.Cart:policy=best"});
  REQUIRE_FALSE(bad_policy);
  CHECK(bad_policy.error().message.find(
            "--service: service shop.Cart: unknown balancing policy \"best\"; valid policies: ") == 0);
  const auto bad_weight = parse_arguments({"--service", "shop.Cart:cost=99"});
  REQUIRE_FALSE(bad_weight);
  CHECK(bad_weight.error().message.find("service shop.Cart: the sum of the balancing.weight options") == 0);
}

TEST_CASE("a command-line error names the option with its value and bounds") {
  const auto error_message = [](std::vector<const char*> arguments) {
    const auto parsed = parse_arguments(std::move(arguments));
    REQUIRE_FALSE(parsed);
    return parsed.error().message;
  };
  CHECK(error_message({"--pool-threads", "x"}) ==
        "option pool-threads is 'x': it must be an integer, 0 to 256");
  CHECK(error_message({"--pool-threads", "257"}) == "option pool-threads is '257': it must be 0 to 256");
  CHECK(error_message({"--log-level", "loud"}).find("option log-level is 'loud': it must be trace") == 0);
  CHECK(error_message({"--listen", "localhost:1"}).find("option listen is 'localhost:1'") == 0);
  CHECK(error_message({"--listen", "0.0.0.0:0"}).find("set the 'advertise' option") != std::string::npos);
  CHECK(error_message({"--listen", "0.0.0.0:0", "--advertise", "0.0.0.0:1"}).find("option advertise") == 0);
  CHECK(error_message({"--cluster", ".."}) ==
        "option cluster is '..': it must be made up of the characters A-Z a-z 0-9 . _ -, not beginning with "
        ". or -");
  CHECK(error_message({"--name", std::string(65, 'n').c_str()}).find("at most 64 characters") !=
        std::string::npos);
  CHECK(error_message({"--zone", std::string(65, 'z').c_str()}).find("at most 64 characters") !=
        std::string::npos);
  CHECK(error_message({"--join", "nowhere"}).find("nowhere") != std::string::npos);
  CHECK(error_message({"--name"}).find("--help lists the options") != std::string::npos);
  CHECK(error_message({"--config", "/tmp/no-such-file.toml"}) ==
        "configuration file /tmp/no-such-file.toml does not exist");
  const auto help = parse_arguments({"--help"});
  REQUIRE(help);
  for (const auto* option : {"--config", "--join", "--listen", "--drain-timeout", "Precedence"})
    CHECK(help->help.find(option) != std::string::npos);
  node_options options;
  options.connections.max_message_size = 1;
  CHECK_FALSE(options.validate());
}

TEST_CASE("a misplaced key or password never appears in an error or in the help text") {
  const std::string key = "HUNTER2FBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=";
  const auto check_hidden = [](const std::vector<std::string>& inputs) {
    std::vector<const char*> arguments{"program"};
    for (const auto& input : inputs) arguments.push_back(input.c_str());
    program_options program_opts;
    const auto parsed =
        read_command_line(static_cast<int>(arguments.size()), arguments.data(), {}, &program_opts);
    const auto message = parsed ? "" : parsed.error().message;
    CHECK_MESSAGE(message.find("HUNTER2") == std::string::npos, inputs.front(), ": ", message);
    return !parsed;
  };
  for (const auto& secret : {key, std::string("https://ann:HUNTER2@host:1/"), std::string("-\nHUNTER2\n-")}) {
    for (const auto& entry : option_registry())
      if (entry.section() == "node" || entry.section() == "gateway")
        check_hidden({"--" + entry.name + "=" + secret});
    for (const std::string prefix : {"", "--clusterkey=", "--cluster-key ", "--config=", "--otlp-endpoint="})
      CHECK(check_hidden({prefix + secret}));
  }
  CHECK(check_hidden({"--keyring", key}));

  for (const auto* value : {"HUNTER2=", "tHUNTER2", "1e99999", "\"HUNTER2", "'a' HUNTER2"}) {
    const auto message = file_error(std::string("[node]\ncluster_key = ") + value + "\n");
    CHECK_MESSAGE(message.starts_with(", line 2"), message);
    // The error must not quote any part of the value, which may be a secret.
    CHECK_MESSAGE(message.find('\'') == std::string::npos, message);
  }
  node_options defaults;
  defaults.cluster_key = key;
  CHECK(parse_arguments({"--help-all"}, defaults).value().help.find("HUNTER2") == std::string::npos);
}
