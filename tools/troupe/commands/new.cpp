// `troupe new` creates a project from the template in examples/starter.
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <random>
#include <regex>

#include <troupe/ids.hpp>

#include "../command_line.hpp"
#include "../output.hpp"
#include "../starter.hpp"
#include "base/name_validation.hpp"
#include "local_cluster/cluster_file.hpp"

namespace troupe::command {

namespace {

namespace fs = std::filesystem;

/// Returns a random Cap'n Proto file id, as `capnp id` does. Interface ids are derived from the file id, so
/// projects that kept the template's id would have colliding interface ids.
std::string generate_schema_id() {
  std::random_device source;
  return "@0x" + to_hex(std::uniform_int_distribution<std::uint64_t>(1ULL << 63)(source));
}

void write_project(const common_options& common, const std::string& project_path) {
  const auto directory = (fs::current_path() / project_path / "").lexically_normal().parent_path();
  const auto name = directory.filename().string();
  if (!is_valid_name(name, local::max_name_bytes))
    throw command_error(exit_usage, "'" + name + "' is not a valid project name; use 1 to " +
                                        std::to_string(local::max_name_bytes) + " characters from " +
                                        std::string(name_characters));
  for (const auto& file : starter_files())
    if (fs::exists(fs::symlink_status(directory / file.path)))
      throw command_error(exit_failed, (directory / file.path).string() +
                                           " already exists; move it or choose another project name");

  std::vector<std::string> written;
  for (const auto& file : starter_files()) {
    const auto path = directory / file.path;
    const auto text =
        std::regex_replace(std::string(file.text), std::regex("@0x\\w{16}"), generate_schema_id());
    std::error_code ignored;  // If this fails, the write below reports the error.
    fs::create_directories(path.parent_path(), ignored);
    if (!(std::ofstream(path) << std::regex_replace(text, std::regex("starter"), name) << std::flush))
      throw command_error(exit_failed, "cannot write " + path.string() + "; choose a writable directory");
    written.emplace_back(file.path);
  }
  print_outcome(common,
                "created project " + name + "; see its README.md for an overview. To run it: cd " +
                    project_path + " && troupe dev",
                {{"project", name}, {"directory", directory.string()}, {"files", written}});
}

}  // namespace

void add_new_command(command_line& cli) {
  const auto project_path = std::make_shared<std::string>();
  cli.add_command("new", "Create a project with an interface, a service, a client and a test",
                  "  troupe new demo && cd demo && troupe dev\n\n"
                  "  # Create the project in the current directory; existing files are never overwritten\n"
                  "  troupe new .\n",
                  [&common = cli.common, project_path] { write_project(common, *project_path); })
      ->add_option("NAME", *project_path,
                   "project directory; its name is also used for the cluster and the service")
      ->required();
}

}  // namespace troupe::command
