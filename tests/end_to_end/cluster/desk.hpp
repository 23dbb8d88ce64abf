// A folder in which the command is used as a person does.
#pragma once

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <nlohmann/json.hpp>
#include <string>

#include <doctest/doctest.h>
#include <sys/wait.h>

#include "scratch_folder.hpp"

using json = nlohmann::ordered_json;

struct outcome {
  int code = -1;
  std::string out;
  std::string err;

  /// What `-o json` and `call` print.
  json read() const {
    auto value = json::parse(out, nullptr, false);
    REQUIRE_MESSAGE(!value.is_discarded(), "not JSON: " << out << err);
    return value;
  }
};

inline std::string from_environment(const char* name) {
  const auto* value = std::getenv(name);
  REQUIRE_MESSAGE(value != nullptr, "run it by ctest, or set " << name);
  return value;
}

/// A folder in which commands are run. Whatever happens, no cluster is up there afterwards.
class desk {
 public:
  desk() : program_(from_environment("TROUPE_BIN_DIR") + "/troupe") {}
  ~desk() { (void)troupe("down --timeout 1s"); }

  /// `within`: the program that ends it if it does not end by itself.
  outcome troupe(const std::string& arguments, const std::string& within = "timeout 25") const {
    const auto out = here_.path() / "out";
    const auto err = here_.path() / "err";
    const auto status = std::system(("cd " + here_.path().string() + " && " + within + " " + program_ + " " +
                                     arguments + " >" + out.string() + " 2>" + err.string())
                                        .c_str());
    return {WIFEXITED(status) ? WEXITSTATUS(status) : -1, content_of(out), content_of(err)};
  }

  /// One that has to succeed.
  outcome succeeds(const std::string& arguments) const {
    auto done = troupe(arguments);
    CAPTURE(arguments);
    CAPTURE(done.err);
    REQUIRE(done.code == 0);
    return done;
  }

  std::string shop() const { return from_environment("TROUPE_SOURCE_DIR") + "/examples/shop"; }
  std::string feed() const { return from_environment("TROUPE_SOURCE_DIR") + "/examples/feed"; }
  std::string hello() const { return from_environment("TROUPE_SOURCE_DIR") + "/examples/hello"; }
  const scratch_folder& folder() const { return here_; }

  std::string state_of(const std::string& node) const {
    const auto shown = succeeds("ps -o json").read();
    for (const auto& one : shown.at("nodes"))
      if (one.at("name").get<std::string>() == node) return one.at("state").get<std::string>();
    return "absent";
  }

 private:
  static std::string content_of(const std::filesystem::path& file) {
    std::ifstream stream(file);
    return {std::istreambuf_iterator<char>(stream), {}};
  }

  scratch_folder here_;
  std::string program_;
};

inline bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

inline constexpr const char* greet = "call hello.Greeter.greet '{\"name\": \"Ann\"}'";
