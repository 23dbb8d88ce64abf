// `troupe idl import` turns .proto files into Cap'n Proto schemas.
#include <filesystem>
#include <nlohmann/json.hpp>

#include "commands.hpp"
#include "import_proto/load_services.hpp"
#include "output.hpp"

namespace troupe::command {

void import_idl(const common_options& common, const idl_import_options& options) {
  using nlohmann::ordered_json;
  const auto protos =
      value_or_throw(idl::parse_protos({options.files.begin(), options.files.end()},
                                       {{options.import_dirs.begin(), options.import_dirs.end()}}),
                     exit_usage);
  const auto directory =
      options.output_dir.empty() ? protos.first_directory : std::filesystem::path(options.output_dir);
  const auto imported =
      value_or_throw(idl::import_protos(protos, options.annotations, {.directories = {directory}}));
  (void)value_or_throw(idl::load_services(imported));  // A gateway must be able to load them.
  auto files = ordered_json::array();
  std::vector<std::string> outdated;
  for (const auto& file : imported.files) {
    const auto path = (directory / file.path).lexically_normal().string();
    const bool is_changed = !idl::is_up_to_date(file, directory);
    if (is_changed) outdated.push_back(path);
    if (is_changed && !options.check) value_or_throw(idl::write_file(file, directory));
    if (common.format == format::table && !options.check) print_line(path);
    files.push_back(
        ordered_json::object({{"proto", file.proto_name}, {"path", path}, {"changed", is_changed}}));
  }
  if (common.format == format::json) print_json(ordered_json::object({{"files", files}}));
  if (options.check && !outdated.empty())
    throw command_error(exit_failed, "missing or out of date: " + join_strings(outdated) +
                                         "; run this command without --check");
}

}  // namespace troupe::command
