#include "idl_proto.hpp"

#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>

#include "gateway/exposed_service.hpp"
#include "idl_check/release.hpp"
#include "output.hpp"
#include "protobuf/service_mapping.hpp"

namespace troupe::command {

namespace {

struct proto_options {
  std::vector<std::string> files;
  std::vector<std::string> import_dirs;
  std::string output_dir = ".";
  std::vector<std::string> expose = {"*"};
};

struct generated_proto {
  std::string service;
  std::string text;
  std::vector<protobuf::unmapped_element> unmapped;
};

/// Returns the files for the services that have an exposed method, by file name.
std::map<std::string, generated_proto> generate_protos(const proto_options& options) {
  auto release =
      value_or_throw(idl_check::read_release({options.files.begin(), options.files.end()},
                                             {{options.import_dirs.begin(), options.import_dirs.end()}}),
                     exit_usage);
  std::map<std::string, generated_proto> protos;
  for (auto& interface : release.services) {
    const gateway::exposed_service exposed(
        std::make_shared<const reflection::interface_view>(std::move(interface)), options.expose);
    if (exposed.methods().empty()) continue;
    const auto mapping =
        value_or_throw(protobuf::service_mapping::create(exposed.service(), exposed.methods()));
    const auto text = mapping->proto_text(
        [&](std::uint64_t id, std::optional<std::size_t> member) { return release.doc_comment(id, member); });
    const auto [existing, is_new] = protos.try_emplace(
        mapping->file_name(), generated_proto{exposed.service(), text, mapping->unmapped()});
    if (!is_new && existing->second.text != text)
      throw command_error(exit_usage, "the services " + existing->second.service + " and " +
                                          exposed.service() + " both map to " + existing->first +
                                          "; pass only one of them");
  }
  return protos;
}

void write_proto(const std::filesystem::path& path, const std::string& text) {
  std::error_code ignored;  // If the directory is missing, writing fails.
  std::filesystem::create_directories(path.parent_path(), ignored);
  std::ofstream stream(path, std::ios::binary);
  if (!(stream << text).flush())
    throw command_error(exit_failed,
                        "cannot write " + path.string() + "; choose another directory with --out");
}

void write_protos(const common_options& common, const proto_options& options) {
  using nlohmann::ordered_json;
  const auto protos = generate_protos(options);
  if (protos.empty())
    throw command_error(exit_not_found,
                        "these files declare no service with an exposed method; check $Troupe.service, "
                        "$Troupe.expose and --expose");
  auto files = ordered_json::array();
  for (const auto& [name, proto] : protos) {
    const auto path = (std::filesystem::path(options.output_dir) / name).lexically_normal();
    write_proto(path, proto.text);
    auto unmapped = ordered_json::array();
    for (const auto& element : proto.unmapped) {
      unmapped.push_back(ordered_json::object({{"name", element.name}, {"reason", element.reason}}));
      std::fprintf(stderr, "troupe: %s leaves out %s: %s\n", name.c_str(), element.name.c_str(),
                   element.reason.c_str());
    }
    if (common.format == format::table) print_line(path.string());
    files.push_back(
        ordered_json::object({{"service", proto.service}, {"path", path.string()}, {"unmapped", unmapped}}));
  }
  if (common.format == format::json) print_json(ordered_json::object({{"files", files}}));
}

}  // namespace

void add_idl_proto_command(command_line& idl_cli) {
  const auto options = std::make_shared<proto_options>();
  auto* command =
      idl_cli.add_command("proto", "Write a .proto file for each service, for gRPC clients",
                          "  troupe idl proto cart.capnp --out proto\n"
                          "  troupe idl proto *.capnp --expose 'shop.Cart.*'\n",
                          [&common = idl_cli.common, options] { write_protos(common, *options); });
  command->add_option("FILE", options->files, "schema files")->required();
  command
      ->add_option("--out", options->output_dir, "directory for the .proto files (default: the current one)")
      ->type_name("DIR");
  command->add_option("-I,--import-path", options->import_dirs, "directory to search for absolute imports")
      ->type_name("DIR")
      ->allow_extra_args(false);
  command
      ->add_option("--expose", options->expose,
                   "methods to include if they have no $Troupe.expose, as in gateway.expose (default: all)")
      ->type_name("PATTERN")
      ->delimiter(',')
      ->allow_extra_args(false);
}

}  // namespace troupe::command
