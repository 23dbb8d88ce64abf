#include "scenario_files.hpp"

#include <algorithm>
#include <fstream>
#include <sstream>

namespace troupe::simulator {

namespace fs = std::filesystem;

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
  for (const auto& entry : fs::directory_iterator(fs::path(TROUPE_SCENARIOS) / kind))
    if (entry.path().extension() == ".toml") files.push_back(entry.path());
  std::sort(files.begin(), files.end());
  if (name.empty()) return files;
  std::string names;
  for (const auto& file : files) {
    if (file.stem() == name) return std::vector<fs::path>{file};
    names += (names.empty() ? "" : ", ") + file.stem().string();
  }
  return error{code::not_found,
               "unknown scenario '" + name + "'; pass the path of a scenario file, or one of " + names};
}

}  // namespace troupe::simulator
