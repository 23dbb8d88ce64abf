// A test fixture for `troupe dev`.
#pragma once

#include <csignal>
#include <cstdio>
#include <string>

#include <doctest/doctest.h>

#include "cli_fixture.hpp"

/// Runs `troupe dev` in the background and reads the JSON events that it prints.
class running_dev {
 public:
  running_dev(const cli_fixture& cli, const std::string& arguments)
      : output_(::popen(("echo $$; exec timeout 60 \"$TROUPE_BIN_DIR/troupe\" dev -o json " +
                         cli.directory().path().string() + " " + arguments)
                            .c_str(),
                        "r")),
        process_(std::stoi(next_line())) {}
  ~running_dev() {
    ::kill(process_, SIGTERM);
    ::pclose(output_);
  }

  json wait_for_event(const std::string& event) const {
    for (;;)
      if (auto entry = json::parse(next_line()); entry.at("event") == event) return entry;
  }

 private:
  std::string next_line() const {
    char line[8192];
    REQUIRE(std::fgets(line, sizeof line, output_) != nullptr);
    return line;
  }

  std::FILE* output_;
  pid_t process_;
};
