// `troupe attach` runs the program troupe-attach, which makes a gRPC server a replica. That program is
// separate, so that this one does not depend on the gateway.
#include <algorithm>
#include <string>
#include <vector>

#include "../node_command.hpp"
#include "../separate_programs.hpp"

namespace troupe::command {

namespace {

/// Returns the local cluster that the node should join. Without one, the node starts a cluster of its own.
std::optional<local::local_cluster> find_cluster_to_join(const common_options& common,
                                                         const std::vector<std::string>& args) {
  if (!uses_local_cluster(args) || has_option(args, "--cluster")) return std::nullopt;
  try {
    return open_local_cluster(common);
  } catch (const command_error& failure) {
    if (failure.code() != exit_not_found) throw;
    return std::nullopt;
  }
}

void run_attach(const common_options& common, std::vector<std::string> args) {
  const std::vector server_command(std::ranges::find(args, "--"), args.end());
  args.resize(args.size() - server_command.size());
  const auto address = translate_address(common, args);
  const auto defaults = node_defaults(
      common, address.empty() ? find_cluster_to_join(common, args) : find_local_cluster_at(address));
  const auto add = [&args](const std::string& option, const std::vector<std::string>& values) {
    if (has_option(args, option)) return;
    for (const auto& value : values)
      if (!value.empty()) args.push_back(option + "=" + value);
  };
  add("--cluster", {defaults.cluster});
  add("--join", defaults.join);
  add("--keyring", {defaults.keyring});
  add("--certificate",
      {common.certificate});  // That of a local cluster is for an operator, and not for a member.
  add("--certificate-key", {common.certificate_key});
  add("--certificate-authority", {common.certificate_authority});
  add("--served-by", common.served_by);
  args.insert(args.begin(), "troupe attach");
  args.insert(args.end(), server_command.begin(), server_command.end());
  exec_program(attach_program, std::move(args));
}

}  // namespace

void add_attach_command(command_line& cli) {
  add_node_command(cli, "attach", "Make a gRPC server a replica of its services, until interrupted",
                   run_attach);
}

}  // namespace troupe::command
