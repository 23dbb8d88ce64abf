// new: a project to begin from. It is examples/starter under another name.
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <regex>

#include <troupe/base/ids.hpp>

#include "../output.hpp"
#include "../starter.hpp"
#include "base/name_validation.hpp"
#include "local_cluster/cluster_file.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;

/// As `capnp id` makes one. With the example's, all projects would have one and the same interface.
std::string fresh_schema_id() {
  std::random_device source;
  return "@0x" + to_hex(std::uniform_int_distribution<std::uint64_t>(1ULL << 63)(source));
}

void write_project(const common_options& common, const std::string& where) {
  const auto folder = (fs::current_path() / where / "").lexically_normal().parent_path();
  const auto name = folder.filename().string();
  if (!is_name(name, local::name_bytes_max))
    throw stopped(usage_error, "'" + name + "' cannot name a project: a name is 1 to " +
                                   std::to_string(local::name_bytes_max) + " characters of " +
                                   std::string(name_characters));
  for (const auto& file : starter_files())
    if (fs::exists(fs::symlink_status(folder / file.path)))
      throw stopped(failed,
                    (folder / file.path).string() + " is there already: move it, or take another name");

  std::vector<std::string> written;
  for (const auto& file : starter_files()) {
    const auto path = folder / file.path;
    const auto text = std::regex_replace(std::string(file.text), std::regex("@0x\\w{16}"), fresh_schema_id());
    std::error_code ignored;  // writing fails for it
    fs::create_directories(path.parent_path(), ignored);
    if (!(std::ofstream(path) << std::regex_replace(text, std::regex("starter"), name) << std::flush))
      throw stopped(failed, "cannot write " + path.string() + ": take a folder that you may write to");
    written.emplace_back(file.path);
  }
  print_outcome(
      common,
      name + " is written, and its README.md tells what is what. Next: cd " + where + " && troupe dev",
      {{"project", name}, {"directory", folder.string()}, {"files", written}});
}

}  // namespace

void add_new_command(command_line& to) {
  const auto where = std::make_shared<std::string>();
  to.add_command("new", "Writes a project that builds and runs: interface, service, client, test.",
                 "  troupe new demo && cd demo && troupe dev\n"
                 "  troupe new .          into this folder; no file is written over\n",
                 [&common = to.common, where] { write_project(common, *where); })
      ->add_option("NAME", *where, "its folder, whose name the cluster and the service get")
      ->required();
}

}  // namespace troupe::command
