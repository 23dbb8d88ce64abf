#include "node_command.hpp"

#include <algorithm>
#include <string_view>

#include "command_line.hpp"

namespace troupe::command {

void add_node_command(command_line& cli, const std::string& name, const std::string& description,
                      const std::function<void(const common_options&, std::vector<std::string> args)>& run) {
  auto* command = cli.add_command(name, description, "", [] {});
  command->set_help_flag();
  command->fallthrough(false);
  command->prefix_command();
  // CLI11 ends a subcommand at "--", unless it expects a positional argument. This one matches nothing.
  command->validate_positionals()->add_option("unused")->group("")->check(
      [](const std::string&) { return "no"; });
  command->callback([command, run, chosen = &cli.action, &common = cli.common] {
    *chosen = [&common, run, args = command->remaining()] { run(common, args); };
  });
}

bool uses_local_cluster(const std::vector<std::string>& args) {
  return !has_option(args, "--join") && !has_option(args, "--config") && !has_option(args, "--help") &&
         !has_option(args, "--help-all");
}

bool has_option(const std::vector<std::string>& args, const std::string& option) {
  return std::any_of(args.begin(), args.end(),
                     [&](const auto& arg) { return arg == option || arg.starts_with(option + "="); });
}

std::string translate_address(const common_options& common, std::vector<std::string>& args) {
  constexpr std::string_view option = "--address";
  if (!common.address.empty()) args.push_back("--address=" + common.address);
  std::string address;
  for (std::size_t i = 0; i < args.size(); ++i) {
    if (args[i].substr(0, args[i].find('=')) != option) continue;
    if (args[i] != option)
      address = args[i].substr(option.size() + 1);
    else if (i + 1 < args.size())
      address = args[i + 1];
    args[i].replace(0, option.size(), "--join");
  }
  return address;
}

node_options node_defaults(const common_options& common, const std::optional<local::local_cluster>& cluster) {
  node_options defaults;
  if (cluster) {
    defaults.cluster = cluster->name();
    defaults.join = cluster->addresses();
    defaults.keyring = cluster->keyring();
    defaults.trust.certificate = cluster->certificate();
  }
  if (!common.cluster.empty()) defaults.cluster = common.cluster;
  if (!common.keyring.empty()) defaults.keyring = common.keyring;
  if (!common.certificate.empty()) defaults.trust.certificate = common.certificate;
  defaults.trust.certificate_key = common.certificate_key;
  defaults.trust.certificate_authority = common.certificate_authority;
  defaults.trust.served_by = common.served_by;
  return defaults;
}

}  // namespace troupe::command
