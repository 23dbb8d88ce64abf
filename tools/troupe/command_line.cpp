#include "command_line.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <nlohmann/json.hpp>
#include <string>

#include "base/cli_arguments.hpp"
#include "base/escape.hpp"
#include "output.hpp"
#include "reflection/error_json.hpp"
#include "usage_error.hpp"

namespace troupe::command {

namespace {

constexpr const char* program_description =
    "Run local clusters, inspect running clusters and call their services";

constexpr const char* program_help_footer =
    "Examples:\n"
    "  troupe new demo && cd demo && troupe dev                 create and run a project\n"
    "  troupe up examples/hello                                 start a local cluster\n"
    "  troupe call hello.Greeter.greet '{\"name\": \"Ann\"}'        call a method\n"
    "  troupe kill greeter-1                                    kill a node to test failover\n"
    "  troupe explain hello.Greeter                             show how replicas are picked\n"
    "  troupe down                                              stop the cluster and clean up\n"
    "  troupe members --address 10.0.0.7:7000 --cluster shop    inspect a remote cluster\n"
    "\n"
    "Exit codes:\n"
    "  0  success\n"
    "  1  the operation failed, or a call returned an error\n"
    "  2  invalid command line\n"
    "  3  not found: no cluster is running, or no such node, group or service\n"
    "  4  the cluster failed to start\n"
    "\n"
    "A local cluster keeps its state and logs in .troupe/CLUSTER, in the directory where it was\n"
    "started, until troupe down. Commands also find the cluster from subdirectories.\n";

/// Formats the error like an error response of the HTTP gateway, so that scripts need to parse only one
/// format.
nlohmann::ordered_json command_error_json(const command_error& failure) {
  const error local_error{failure.code() == exit_usage       ? code::invalid_argument
                          : failure.code() == exit_not_found ? code::not_found
                                                             : code::unknown,
                          failure.what()};
  const auto text = failure.cause() ? reflection::call_error_json(*failure.cause(), failure.details())
                                    : reflection::error_json(local_error);
  return {{"error", nlohmann::ordered_json::parse(text)}, {"exitCode", failure.code()}};
}

/// Returns true if `-o json` was given. Reads the option's raw value instead of `common_options`, which may
/// not have been filled in if the command line was invalid.
bool is_json_requested(const CLI::App& command) {
  const auto* const format = command.get_option_no_throw("--output");
  if (format != nullptr && !format->results().empty()) return format->results().back() == "json";
  return !command.get_subcommands().empty() && is_json_requested(*command.get_subcommands().front());
}

int report_command_error(const CLI::App& app, const command_error& failure) {
  if (*failure.what() == '\0') return failure.code();  // the command has already reported the error
  const auto text = is_json_requested(app) ? format_json(command_error_json(failure), layout::one_line)
                                           : "troupe: " + escape_control_characters(failure.what());
  std::fflush(stdout);
  std::fprintf(stderr, "%s\n", text.c_str());
  return failure.code();
}

}  // namespace

int run_command_line(int argc, char** argv, const std::function<void(command_line&)>& register_commands) {
  CLI::App app(program_description, "troupe");
  app.footer(program_help_footer);
  app.get_formatter()->label("SUBCOMMAND", "COMMAND");
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "troupe " TROUPE_VERSION);
  common_options common{.arguments = {argv, argv + argc}};
  app.add_option_function<std::string>(
         "-o,--output",
         [&common](const std::string& text) {
           if (text != "table" && text != "json")
             throw CLI::ValidationError("--output",
                                        "'" + text + "' is not a valid format; use table or json");
           common.format = text == "json" ? format::json : format::table;
         },
         "output format: table or json")
      ->type_name("FORMAT");
  app.add_option("--cluster", common.cluster, "cluster name; required if several local clusters are running");
  app.add_option("--address", common.address,
                 "HOST:PORT of any node, to use its cluster instead of a local one");

  app.add_option("--keyring", common.keyring, "keyring file of a remote cluster")->envname("TROUPE_KEYRING");
  app.add_option("--certificate", common.certificate,
                 "your certificate file, if the cluster uses certificates")
      ->envname("TROUPE_CERTIFICATE");
  app.add_option("--certificate-key", common.certificate_key,
                 "private key file, if the key is not in the certificate file")
      ->envname("TROUPE_CERTIFICATE_KEY");
  app.add_option("--certificate-authority", common.certificate_authority,
                 "file of trusted CAs, if they are not in the certificate file")
      ->envname("TROUPE_CERTIFICATE_AUTHORITY");
  app.add_option("--served-by", common.served_by,
                 "restrict which nodes may serve a service, e.g. 'shop.Payment: node:payment-*'")
      ->type_name("RULE")
      ->allow_extra_args(false);

  std::function<void()> action;
  command_line cli{app, common, action};
  register_commands(cli);
  try {
    if (argc == 1) throw CLI::CallForHelp();
    auto arguments = to_cli11_arguments(argc, argv);
    if (!arguments) throw command_error(exit_usage, arguments.error().message);
    app.parse(*arguments);
    action();
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
      throw command_error(exit_failed, std::string("cannot write to stdout: ") + std::strerror(errno));
    return exit_ok;
  } catch (const CLI::ParseError& failure) {
    if (failure.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success))
      return app.exit(failure), exit_ok;
    return report_command_error(app, {exit_usage, usage_error_message(failure, app)});
  } catch (const command_error& failure) {
    return report_command_error(app, failure);
  } catch (const std::exception& failure) {
    return report_command_error(app, {exit_failed, failure.what()});
  }
}

}  // namespace troupe::command
