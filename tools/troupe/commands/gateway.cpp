// `troupe gateway` runs a node that hosts no application services and acts as the HTTP gateway of its
// cluster. The program troupe-gateway implements it.
#include "../command_line.hpp"
#include "../node_command.hpp"

namespace troupe::command {

void add_gateway_command(command_line& cli) {
  add_node_command(
      cli, "gateway", "Run an HTTP gateway for a cluster until interrupted",
      [run_gateway = cli.separate.run_gateway](const common_options& common, std::vector<std::string> args) {
        here_or_in(gateway_program, run_gateway, common)(common, std::move(args));
      });
}

}  // namespace troupe::command
