// `troupe gateway` runs a node that hosts no application services and acts as the HTTP gateway of its
// cluster.
#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include <troupe/node/node.hpp>

#include "../command.hpp"
#include "../local_clusters.hpp"

namespace troupe::command {

namespace {

bool has_option(const std::vector<std::string>& args, const std::string& option) {
  return std::any_of(args.begin(), args.end(),
                     [&](const auto& arg) { return arg == option || arg.starts_with(option + "="); });
}

/// Runs the gateway until it is interrupted. `args` may contain any node option. Without --join or --config,
/// the gateway joins the local cluster.
void run_gateway(const common_options& common, std::vector<std::string> args) {
  node_options defaults;
  defaults.gateway.listen = default_gateway_address;
  if (!has_option(args, "--join") && !has_option(args, "--config") && !has_option(args, "--help") &&
      !has_option(args, "--help-all")) {
    const auto cluster = open_local_cluster(common);
    defaults.cluster = cluster.name();
    defaults.join = cluster.addresses();
    defaults.keyring = cluster.keyring();
    defaults.trust.certificate = cluster.certificate();
  }
  args.insert(args.begin(), "troupe gateway");
  std::vector<char*> argv;
  for (auto& arg : args) argv.push_back(arg.data());
  const int code = run(static_cast<int>(argv.size()), argv.data(), defaults, [](const node& gateway_node) {
    std::printf("http://%s\n", to_string(*gateway_node.gateway_address()).c_str());
    std::fflush(stdout);
  });
  if (code != exit_ok)  // The node has already logged why it failed.
    throw command_error(static_cast<exit_code>(code),
                        common.format == format::json ? "the gateway failed; see its log for details" : "");
}

}  // namespace

void add_gateway_command(command_line& cli) {
  auto* command =
      cli.add_command("gateway", "Run an HTTP gateway for a cluster until interrupted", "", [] {});
  // Pass all arguments, including --help, through to the node's own option parser.
  command->set_help_flag();
  command->fallthrough(false);
  command->prefix_command();
  command->callback([command, chosen = &cli.action, &common = cli.common] {
    *chosen = [&common, args = command->remaining()] { run_gateway(common, args); };
  });
}

}  // namespace troupe::command
