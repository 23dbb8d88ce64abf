#include "idl_import.hpp"

#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>

#include "import_proto/load_services.hpp"
#include "output.hpp"

namespace troupe::command {

namespace {

struct import_command_options {
  std::vector<std::string> files;
  std::vector<std::string> import_dirs;
  std::string output_dir;
  bool check = false;
  idl::import_options annotations;
};

void run_import(const common_options& common, const import_command_options& options) {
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

}  // namespace

void add_import_options(CLI::App* command, idl::import_options& options) {
  command->add_flag("--expose", options.expose, "let clients of a gateway call the methods");
  command
      ->add_option("--idempotent", options.idempotent,
                   "methods that are safe to retry, such as 'shop.Catalog.Get*'")
      ->type_name("PATTERN")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_duration_option(command, "--timeout", options.timeout,
                      "timeout of calls whose caller sets none (default: 1m)");
}

void add_idl_import_command(command_line& idl_cli) {
  const auto options = std::make_shared<import_command_options>();
  auto* command =
      idl_cli.add_command("import", "Write a schema for each .proto file, or update it",
                          "  troupe idl import shop.proto --expose --idempotent 'shop.Catalog.*'\n"
                          "  troupe idl import proto/shop/*.proto -I proto -I third_party --check\n",
                          [&common = idl_cli.common, options] { run_import(common, *options); });
  command->add_option("FILE", options->files, ".proto files")->required();
  command
      ->add_option("-I,--import-path", options->import_dirs, "directory to search for imports, as in protoc")
      ->type_name("DIR")
      ->allow_extra_args(false);
  command
      ->add_option("--out", options->output_dir,
                   "directory for the schemas (default: the import directory of the first file)")
      ->type_name("DIR");
  command->add_flag("--check", options->check,
                    "write nothing, and exit with 1 if a schema is missing or out of date");
  add_import_options(command, options->annotations);
}

}  // namespace troupe::command
