// A test fixture that runs the `troupe` command in a temporary directory and captures its output.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>

#include <doctest/doctest.h>
#include <sys/wait.h>

#include "support/contains.hpp"
#include "support/scratch_directory.hpp"

using json = nlohmann::ordered_json;

struct command_result {
  int exit_code = -1;
  std::string out;
  std::string err;

  /// Parses stdout as JSON, as printed by `troupe call` and by any command with `-o json`.
  json as_json() const {
    auto value = json::parse(out, nullptr, false);
    REQUIRE_MESSAGE(!value.is_discarded(), "the output is not JSON: " << out << err);
    return value;
  }
};

inline std::string required_env(const char* name) {
  const auto* value = std::getenv(name);
  REQUIRE_MESSAGE(value != nullptr, "run this test with ctest, or set " << name);
  return value;
}

/// Runs commands in its own temporary directory. The destructor stops any cluster that is still running
/// there.
class cli_fixture {
 public:
  cli_fixture() : program_(required_env("TROUPE_BIN_DIR") + "/troupe") {}
  ~cli_fixture() { (void)run("down --timeout 1s"); }

  /// Runs `troupe arguments` in a shell. `prefix` is placed before the program on the command line, and
  /// should include a timeout so that a hung command cannot block the test.
  command_result run(const std::string& arguments, const std::string& prefix = "timeout 25") const {
    const auto out = directory_.path() / "out";
    const auto err = directory_.path() / "err";
    const auto status = std::system(("cd " + directory_.path().string() + " && " + prefix + " " + program_ +
                                     " " + arguments + " >" + out.string() + " 2>" + err.string())
                                        .c_str());
    return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, read_file(out), read_file(err)};
  }

  /// Runs a command and aborts the test unless it exits with 0.
  command_result run_ok(const std::string& arguments) const {
    auto result = run(arguments);
    CAPTURE(arguments);
    CAPTURE(result.err);
    REQUIRE(result.exit_code == 0);
    return result;
  }

  std::string shop_path() const { return required_env("TROUPE_SOURCE_DIR") + "/examples/shop"; }
  std::string feed_path() const { return required_env("TROUPE_SOURCE_DIR") + "/examples/feed"; }
  std::string hello_path() const { return required_env("TROUPE_SOURCE_DIR") + "/examples/hello"; }
  const scratch_directory& directory() const { return directory_; }

  /// Returns the process state that `troupe ps` shows for `node`, or "absent" if the node is not listed.
  std::string state_of(const std::string& node) const {
    const auto listing = run_ok("ps -o json").as_json();
    for (const auto& entry : listing.at("nodes"))
      if (entry.at("name").get<std::string>() == node) return entry.at("state").get<std::string>();
    return "absent";
  }

 private:
  static std::string read_file(const std::filesystem::path& file) {
    std::ifstream stream(file);
    return {std::istreambuf_iterator<char>(stream), {}};
  }

  scratch_directory directory_;
  std::string program_;
};

inline constexpr const char* greet_command = "call hello.Greeter.greet '{\"name\": \"Ann\"}'";
