#include "scenario_files.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>

namespace troupe::simulator {

namespace {

namespace fs = std::filesystem;

std::vector<fs::path> scenario_directories(const std::string& kind) {
  std::vector<fs::path> directories;
  std::error_code ignored;
  const auto executable = fs::read_symlink("/proc/self/exe", ignored);
  if (!ignored)
    directories.push_back(executable.parent_path().parent_path() / "share/troupe/scenarios" / kind);
#ifdef TROUPE_SCENARIOS
  directories.push_back(fs::path(TROUPE_SCENARIOS) / kind);
#endif
  return directories;
}

}  // namespace

result<std::string> read_scenario_text(const fs::path& file) {
  std::ifstream input(file);
  std::ostringstream text;
  text << input.rdbuf();
  if (!input)
    return error{code::not_found,
                 "cannot read scenario file " + file.string() + "; check the path and its permissions"};
  return text.str();
}

result<std::vector<fs::path>> find_scenarios(const std::string& kind, const std::string& name) {
  std::error_code ignored;
  if (!name.empty() && fs::is_regular_file(name, ignored)) return std::vector<fs::path>{name};
  std::vector<fs::path> files;
  for (const auto& directory : scenario_directories(kind)) {
    if (!fs::is_directory(directory, ignored)) continue;
    for (const auto& entry : fs::directory_iterator(directory, ignored))
      if (entry.path().extension() == ".toml") files.push_back(entry.path());
    break;
  }
  std::sort(files.begin(), files.end());
  if (name.empty() && !files.empty()) return files;
  std::string names;
  for (const auto& file : files) {
    if (file.stem() == name) return std::vector<fs::path>{file};
    names += (names.empty() ? "" : ", ") + file.stem().string();
  }
  if (files.empty())
    return error{code::not_found,
                 "no built-in " + kind + " scenarios are installed; pass the path of a scenario file"};
  return error{code::not_found,
               "unknown scenario '" + name + "'; pass the path of a scenario file, or one of " + names};
}

}  // namespace troupe::simulator
