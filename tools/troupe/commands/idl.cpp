// The arguments of `troupe idl`. The program troupe-idl implements its subcommands.
#include <memory>

#include "../command_line.hpp"

namespace troupe::command {

namespace {

void add_idl_import_command(command_line& idl_cli) {
  const auto options = std::make_shared<idl_import_options>();
  auto* command =
      idl_cli.add_command("import", "Write a schema for each .proto file, or update it",
                          "  troupe idl import shop.proto --expose --idempotent 'shop.Catalog.*'\n"
                          "  troupe idl import proto/shop/*.proto -I proto -I third_party --check\n",
                          [&common = idl_cli.common, run = idl_cli.separate.import_idl, options] {
                            here_or_in(idl_program, run, common)(common, *options);
                          });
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
  command->add_flag("--expose", options->annotations.expose, "let clients of a gateway call the methods");
  command
      ->add_option("--idempotent", options->annotations.idempotent,
                   "methods that are safe to retry, such as 'shop.Catalog.Get*'")
      ->type_name("PATTERN")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_duration_option(command, "--timeout", options->annotations.timeout,
                      "timeout of calls whose caller sets none (default: 1m)");
}

void add_idl_proto_command(command_line& idl_cli) {
  const auto options = std::make_shared<idl_proto_options>();
  auto* command = idl_cli.add_command("proto", "Write a .proto file for each service, for gRPC clients",
                                      "  troupe idl proto cart.capnp --out proto\n"
                                      "  troupe idl proto *.capnp --expose 'shop.Cart.*'\n",
                                      [&common = idl_cli.common, run = idl_cli.separate.write_protos,
                                       options] { here_or_in(idl_program, run, common)(common, *options); });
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

}  // namespace

void add_idl_command(command_line& cli) {
  const auto options = std::make_shared<idl_check_options>();
  const std::string examples =
      "  troupe idl check cart.capnp --against old/cart.capnp\n"
      "  troupe idl check *.capnp --against git:origin/main --allow source,protobuf\n"
      "  troupe idl check cart.capnp --running\n";
  auto* idl = cli.app.add_subcommand(
      "idl", "Check schema changes for compatibility, and import or generate .proto files");
  idl->require_subcommand(1);
  idl->footer("Examples:\n" + examples +
              "  troupe idl import shop.proto\n  troupe idl proto cart.capnp --out proto\n");
  command_line idl_cli{*idl, cli.common, cli.action, cli.separate};
  auto* command = idl_cli.add_command(
      "check", "Compare schemas with an earlier version and exit with 1 on breaking changes", examples,
      [&common = cli.common, run = cli.separate.check_idl, options] {
        here_or_in(idl_program, run, common)(common, *options);
      });
  command->add_option("FILE", options->files, "new schema files or .proto files")->required();
  command
      ->add_option("--against", options->against,
                   "old schema files, or a git revision that contains the same files")
      ->type_name("FILE|git:REV");
  command->add_flag("--running", options->running,
                    "compare with the schema of every replica in the running cluster");
  command->add_option("-I,--import-path", options->import_dirs, "directory to search for absolute imports")
      ->type_name("DIR")
      ->allow_extra_args(false);
  command
      ->add_option(
          "--allow", options->allowed,
          "breaking changes to accept: 'source', 'protobuf', 'behaviour', 'wire', or a LOCATION from "
          "the output")
      ->type_name("KIND|LOCATION")
      ->delimiter(',')
      ->allow_extra_args(false);
  add_idl_import_command(idl_cli);
  add_idl_proto_command(idl_cli);
}

}  // namespace troupe::command
