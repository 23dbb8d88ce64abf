#include "separate_programs.hpp"

#include <cerrno>
#include <cstring>

#include <unistd.h>

#include "command_line.hpp"
#include "local_cluster/process.hpp"

namespace troupe::command {

std::string describe_missing(const separate_program& program) {
  return std::string("cannot find the program ") + program.name + " next to troupe or on the PATH; " +
         program.remedy;
}

void exec_program(const separate_program& program, std::vector<std::string> arguments) {
  const auto path = local::find_program(program.name);
  if (!path) throw command_error(exit_failed, describe_missing(program));
  std::vector<char*> argv;
  for (auto& argument : arguments) argv.push_back(argument.data());
  argv.push_back(nullptr);
  ::execv(path->c_str(), argv.data());
  throw command_error(exit_failed, "cannot run " + path->string() + ": " + std::strerror(errno));
}

int run_separate_program(int argc, char** argv, const separate_commands& implemented) {
  return run_command_line(argc, argv, [&](command_line& cli) {
    cli.separate = implemented;
    add_gateway_command(cli);
    add_idl_command(cli);
    add_call_command(cli);
    auto* const actor = cli.app.add_subcommand("actor")->require_subcommand(1);
    command_line actor_cli{*actor, cli.common, cli.action, implemented};
    add_actor_store_command(actor_cli);
  });
}

}  // namespace troupe::command
