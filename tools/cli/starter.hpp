// The files of examples/starter, as they were when the command was built: see starter.cmake.
#pragma once

#include <string_view>
#include <vector>

namespace troupe::command {

struct starter_file {
  std::string_view path;  // within the project
  std::string_view text;
};

std::vector<starter_file> starter_files();

}  // namespace troupe::command
