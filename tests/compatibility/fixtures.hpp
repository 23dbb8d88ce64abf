// The directories of fixtures, one for each version of Troupe. The test cases whose names start with "record"
// write the directory of the current version. They run only through tests/compatibility/record.
#pragma once

#include <filesystem>
#include <fstream>
#include <set>
#include <string>

#include <doctest/doctest.h>

namespace compatibility {

inline std::filesystem::path current_fixtures() { return FIXTURES_DIR "/" CURRENT_VERSION; }

/// Calls `test` with the directory of each version.
void for_each_version(const auto& test) {
  REQUIRE_MESSAGE(exists(current_fixtures()), "this version has no fixtures; run tests/compatibility/record");
  const std::set<std::filesystem::path> directories(std::filesystem::directory_iterator(FIXTURES_DIR), {});
  for (const auto& directory : directories) {
    INFO("the fixtures of version ", directory.filename().string());
    test(directory);
  }
}

inline std::string read_file(const std::filesystem::path& path) {
  std::ifstream file(path);
  REQUIRE_MESSAGE(file.is_open(), "cannot read ", path.string());
  return {std::istreambuf_iterator<char>(file), {}};
}

}  // namespace compatibility
