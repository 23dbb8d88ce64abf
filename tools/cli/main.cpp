// The command `troupe`: runs clusters on this machine, looks into running ones, and calls their services.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <exception>
#include <nlohmann/json.hpp>
#include <string>

#include "base/escape.hpp"
#include "command.hpp"
#include "gateway/http/reply.hpp"
#include "output.hpp"
#include "usage_error.hpp"

namespace {

using namespace troupe::command;

constexpr const char* about =
    "Runs clusters on this machine, looks into running ones, and calls their services.";

constexpr const char* footer =
    "Examples:\n"
    "  troupe new demo && cd demo && troupe dev                 begin a project\n"
    "  troupe up examples/hello                                 start a cluster\n"
    "  troupe call hello.Greeter.greet '{\"name\": \"Ann\"}'        call it\n"
    "  troupe kill greeter-1                                    kill a node, and call again\n"
    "  troupe explain hello.Greeter                             why a replica is chosen\n"
    "  troupe down                                              end it, and leave nothing behind\n"
    "  troupe members --address 10.0.0.7:7000 --cluster shop    look into any cluster\n"
    "\n"
    "Exit codes:\n"
    "  0  done\n"
    "  1  what was asked for failed; a call's error, too\n"
    "  2  the command line makes no sense\n"
    "  3  nothing there: no cluster is up, no such node, group or service\n"
    "  4  a cluster could not be started\n"
    "\n"
    "A cluster's state and logs are in .troupe/CLUSTER where it was started, until troupe down.\n"
    "They are found from the folders below, too.\n";

/// As a gateway answers it, so that programs know one form of an error.
nlohmann::ordered_json complaint_json(const stopped& problem) {
  using troupe::gateway::refusal;
  const troupe::error own{problem.code() == usage_error     ? troupe::code::invalid_argument
                          : problem.code() == nothing_there ? troupe::code::not_found
                                                            : troupe::code::unknown,
                          problem.what()};
  const auto told = problem.cause() ? refusal(*problem.cause()) : refusal(own);
  return {{"error", nlohmann::ordered_json::parse(told.body)}, {"exitCode", problem.code()}};
}

/// As it was typed: of a line that makes no sense, no option need have had its effect.
bool says_json(const CLI::App& command) {
  const auto* const format = command.get_option_no_throw("--output");
  if (format != nullptr && !format->results().empty()) return format->results().back() == "json";
  return !command.get_subcommands().empty() && says_json(*command.get_subcommands().front());
}

int complain(const CLI::App& app, const stopped& problem) {
  if (*problem.what() == '\0') return problem.code();  // it has been said
  const auto text = says_json(app) ? json_text(complaint_json(problem), layout::one_line)
                                   : "troupe: " + troupe::printable(problem.what());
  std::fflush(stdout);
  std::fprintf(stderr, "%s\n", text.c_str());
  return problem.code();
}

}  // namespace

int main(int argc, char** argv) {
  CLI::App app(about, "troupe");
  app.footer(footer);
  app.get_formatter()->label("SUBCOMMAND", "COMMAND");
  app.require_subcommand(1);
  app.fallthrough();
  app.set_version_flag("--version", "troupe " TROUPE_VERSION);
  common_options common;
  app.add_option_function<std::string>(
         "-o,--output",
         [&common](const std::string& text) {
           if (text != "table" && text != "json")
             throw CLI::ValidationError("--output", "'" + text + "' is neither table nor json");
           common.format = text == "json" ? format::json : format::table;
         },
         "table or json")
      ->type_name("FORMAT");
  app.add_option("--cluster", common.cluster, "which cluster, when several are up; with --address, its name");
  app.add_option("--address", common.address, "HOST:PORT of any node, instead of the local state");

  app.add_option("--keyring", common.keyring, "the file of the gossip keys of a cluster that is not run here")
      ->envname("TROUPE_KEYRING");
  app.add_option("--certificate", common.certificate,
                 "the file that says who you are, where nodes have these")
      ->envname("TROUPE_CERTIFICATE");
  app.add_option("--certificate-key", common.certificate_key,
                 "the certificate's private key, if in a separate file")
      ->envname("TROUPE_CERTIFICATE_KEY");
  app.add_option("--certificate-authority", common.certificate_authority,
                 "the trusted CAs, if in a separate file")
      ->envname("TROUPE_CERTIFICATE_AUTHORITY");
  app.add_option("--served-by", common.served_by,
                 "call a service only on these nodes: 'shop.Payment: node:payment-*'")
      ->type_name("RULE")
      ->allow_extra_args(false);

  std::function<void()> chosen;
  command_line line{app, common, chosen};
  add_commands(line);
  try {
    if (argc == 1) throw CLI::CallForHelp();
    app.parse(argc, argv);
    chosen();
    if (std::fflush(stdout) != 0 || std::ferror(stdout) != 0)
      throw stopped(failed, std::string("not all of the output could be written: ") + std::strerror(errno));
    return done;
  } catch (const CLI::ParseError& problem) {
    if (problem.get_exit_code() == static_cast<int>(CLI::ExitCodes::Success)) return app.exit(problem), done;
    return complain(app, {usage_error, usage_error_message(problem, app)});
  } catch (const stopped& problem) {
    return complain(app, problem);
  } catch (const std::exception& problem) {
    return complain(app, {failed, problem.what()});
  }
}
