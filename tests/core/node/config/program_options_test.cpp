// Tests for the options that a program declares in addition to the node options.
#include <array>
#include <cstdio>
#include <fstream>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <unistd.h>

#include <troupe/options/node_options.hpp>

#include "support/contains.hpp"

using namespace troupe;

namespace {

enum class shape : std::uint8_t { round, square };
constexpr std::array shapes = {option_choice{"round", shape::round}, option_choice{"square", shape::square}};

/// A program with one option of each kind.
struct test_program {
  test_program() {
    declared.add_required("shard", shard, between(0, 9), "Which part this is.")
        .add("folder", folders, "Folders of texts.")
        .add("wait", wait, at_least(0s), "How long.")
        .add("share", share, between(0, 1), "How much.")
        .add("journal", journal, "A file.")
        .add("verbose", verbose, "Whether to talk.")
        .add("shape", selected_shape, one_of(shapes), "What it looks like.");
  }

  result<command_line> parse(const std::vector<std::string>& arguments) {
    std::vector<const char*> argv = {"/usr/bin/program"};
    for (const auto& argument : arguments) argv.push_back(argument.c_str());
    return read_command_line(static_cast<int>(argv.size()), argv.data(), {}, &declared);
  }
  std::string error_message(const std::vector<std::string>& arguments) {
    const auto parsed = parse(arguments);
    REQUIRE_FALSE(parsed);
    CHECK(parsed.error().code == code::invalid_argument);
    return parsed.error().message;
  }

  unsigned shard = 99;
  std::vector<std::string> folders = {"usual"};
  duration wait = 2s;
  double share = .5;
  std::string journal;
  bool verbose = false;
  shape selected_shape = shape::round;
  program_options declared{"One replica of one shard."};
};

}  // namespace

TEST_CASE("program options are parsed together with node options") {
  test_program program;
  const auto parsed =
      program.parse({"--shard", "3", "--name", "a", "--wait=40ms", "--share", ".25", "--folder", "x",
                     "--folder", "y", "--verbose", "--shape", "square", "--journal", "j"});
  REQUIRE_MESSAGE(parsed, parsed.error().message);
  CHECK(program.shard == 3);
  CHECK(program.wait == 40ms);
  CHECK(program.share == .25);
  CHECK(program.folders == std::vector<std::string>{"x", "y"});
  CHECK(program.verbose);
  CHECK(program.selected_shape == shape::square);
  CHECK(program.journal == "j");
  CHECK(parsed->options.name == "a");
  CHECK(parsed->arguments.empty());
}

TEST_CASE("an omitted option keeps its default unless it is required") {
  test_program program;
  REQUIRE(program.parse({"--shard", "0", "--verbose=false"}));
  CHECK(program.wait == 2s);
  CHECK(program.folders == std::vector<std::string>{"usual"});
  CHECK_FALSE(program.verbose);
  CHECK(contains(program.error_message({}), "missing required option --shard: Which part this is."));
}

TEST_CASE("program options are read from the [program] table and the command line overrides them") {
  std::string path = "/tmp/troupe-program-XXXXXX";
  const int fd = ::mkstemp(path.data());
  REQUIRE(fd >= 0);
  ::close(fd);
  std::ofstream(path) << "[program]\nshard = 4\nfolder = [\"a\", \"b\"]\nwait = \"1s\"\nverbose = true\n";
  test_program program;
  REQUIRE(program.parse({"--config", path, "--wait", "3s"}));
  CHECK(program.shard == 4);
  CHECK(program.folders == std::vector<std::string>{"a", "b"});
  CHECK(program.wait == 3s);
  CHECK(program.verbose);
  std::ofstream(path) << "[program]\nshrad = 4\n";
  CHECK(program.error_message({"--config", path}) ==
        path + ", line 2, column 9: unknown option 'shrad'; did you mean 'shard'?");
  std::ofstream(path) << "[program]\nshard = 12\n";
  CHECK(program.error_message({"--config", path}) ==
        path + ", line 2, column 9: option shard is '12': it must be 0 to 9");
  std::remove(path.c_str());
}

TEST_CASE("the error for a mistyped option suggests the nearest program or node option") {
  test_program program;
  CHECK(
      contains(program.error_message({"--shrad", "1"}), "unknown option '--shrad'; did you mean '--shard'?"));
  CHECK(contains(program.error_message({"--shard", "1", "--lsten=1"}),
                 "unknown option '--lsten'; did you mean '--listen'?"));
  CHECK(contains(program.error_message({"--shard", "1", "--probe-interval=1s"}),
                 "did you mean '--membership.probe-interval'?"));
  CHECK(contains(program.error_message({"--shard", "1", "--colour"}), "unknown option '--colour'"));
  CHECK(contains(program.error_message({"--shard", "1", "--hosting.weight", "3"}),
                 "--service NAME:hosting.weight="));
  CHECK(contains(program.error_message({"--shard", "10"}), "option shard is '10': it must be 0 to 9"));
  CHECK(contains(program.error_message({"--shard", "1", "--shape", "sqare"}), "did you mean 'square'?"));
}

TEST_CASE("positional arguments are rejected unless the program declares them") {
  test_program program;
  CHECK(contains(program.error_message({"--shard", "1", "word"}), "unexpected argument 'word'"));
  std::vector<std::string> words;
  program.declared.add_positional("WORD...", words, "What to look for.");
  const auto parsed = program.parse({"--shard", "1", "one", "two"});
  REQUIRE(parsed);
  CHECK(words == std::vector<std::string>{"one", "two"});
  CHECK(parsed->arguments == words);
}

TEST_CASE("the help lists program options first and shows advanced options only with --help-all") {
  test_program program;
  std::vector<std::string> words;
  program.declared.add_positional("WORD...", words, "What to look for.");
  const auto help = program.parse({"--help"}).value().help;
  CAPTURE(help);
  for (const auto* part : {"One replica of one shard.", "Usage: program [OPTIONS] WORD...",
                           "Options for program:", "--shard NUMBER", "Which part this is. 0 to 9. Required.",
                           "--wait DURATION", "[default: 2s]", "--verbose ",
                           "round or square. [default: round]", "WORD...", "--listen", "--help-all"})
    CHECK_MESSAGE(contains(help, part), part);
  CHECK(help.find("--shard") < help.find("--listen"));
  CHECK_FALSE(contains(help, "--membership.probe-interval"));
  const auto full_help = program.parse({"--help-all"}).value().help;
  for (const auto* part :
       {"--shard NUMBER", "Options in section membership:", "--membership.probe-interval DURATION",
        "Options in section balancing.outlier_detection:", "hosting.max_in_flight"})
    CHECK_MESSAGE(contains(full_help, part), part);
}

TEST_CASE("a program cannot declare a duplicate option or one that clashes with a node option") {
  unsigned value = 0;
  const auto is_rejected = [&](const char* first_name, const char* second_name) {
    program_options declared;
    declared.add(first_name, value, "").add(second_name, value, "");
    const char* argv[] = {"program"};
    const auto parsed = read_command_line(1, argv, {}, &declared);
    return !parsed && parsed.error().code == code::already_exists;
  };
  CHECK(is_rejected("listen", "b"));
  CHECK(is_rejected("a", "config"));
  CHECK(is_rejected("a", "a"));
  CHECK_FALSE(is_rejected("a", "b"));
}

TEST_CASE("a mistyped node option is detected even if the program declares no options") {
  const auto parse = [](std::vector<const char*> arguments) {
    arguments.insert(arguments.begin(), "program");
    return read_command_line(static_cast<int>(arguments.size()), arguments.data(), {});
  };
  CHECK(contains(parse({"--lsten", "x"}).error().message,
                 "unknown option '--lsten'; did you mean '--listen'?"));
  CHECK(contains(parse({"--keyrng=x"}).error().message, "did you mean '--keyring'?"));
  CHECK(contains(parse({"--balancing.slow-start-windov=1s"}).error().message,
                 "did you mean '--balancing.slow-start-window'?"));
  const auto parsed = parse({"--colour", "red", "word", "-5"});
  REQUIRE(parsed);
  CHECK(parsed->arguments == std::vector<std::string>{"--colour", "red", "word", "-5"});
}
