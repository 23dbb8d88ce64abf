// The project template for `troupe new`: the files of examples/starter, embedded at build time by
// starter.cmake.
#pragma once

#include <string_view>
#include <vector>

namespace troupe::command {

struct starter_file {
  std::string_view path;  // relative to the project root
  std::string_view text;
};

std::vector<starter_file> starter_files();

}  // namespace troupe::command
