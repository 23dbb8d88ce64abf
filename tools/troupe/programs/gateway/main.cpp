// troupe-gateway, the program behind `troupe gateway`.
#include <cstdio>
#include <string>
#include <vector>

#include <troupe/node.hpp>

#include "local_cluster/gateway_node.hpp"
#include "node_command.hpp"
#include "separate_programs.hpp"

namespace troupe::command {

namespace {

/// Runs the gateway until it is interrupted. `args` may contain any node option. Without --address, --join or
/// --config, the gateway joins the local cluster.
void run_gateway(const common_options& common, std::vector<std::string> args) {
  const auto address = translate_address(common, args);
  auto defaults = node_defaults(
      common, uses_local_cluster(args) ? open_local_cluster(common) : find_local_cluster_at(address));
  defaults.gateway.listen = local::default_gateway_address;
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

}  // namespace troupe::command

int main(int argc, char** argv) {
  using namespace troupe::command;
  return run_separate_program(argc, argv, {.run_gateway = run_gateway});
}
