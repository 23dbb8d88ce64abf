#include "gateway_node.hpp"

#include <algorithm>

#include "free_ports.hpp"
#include "net/socket.hpp"

namespace troupe::local {

namespace {

/// Appends the settings that open a gateway for development, except for the options that `arguments` sets.
void add_development_defaults(std::vector<std::string>& arguments) {
  const auto option_name = [](std::string_view argument) { return argument.substr(0, argument.find('=')); };
  for (const auto* setting : {expose_all_argument, "--gateway.error_detail=full",
                              "--gateway.admin_principals=*", "--gateway.allowed_metadata=*"})
    if (std::none_of(arguments.begin(), arguments.end(),
                     [&](const auto& argument) { return option_name(argument) == option_name(setting); }))
      arguments.emplace_back(setting);
}

}  // namespace

std::optional<endpoint> take_gateway_address(cluster_file& file) {
  std::optional<endpoint> address;
  for (const auto& flag : std::vector(file.options)) {
    if (!flag.starts_with("--gateway.listen=")) continue;
    for (auto& group : file.groups) std::erase(group.arguments, flag);
    std::erase(file.options, flag);
    address = parse_endpoint(flag.substr(flag.find('=') + 1)).value();
  }
  return address;
}

endpoint add_gateway(cluster_file& file, const std::filesystem::path& program) {
  endpoint address = parse_endpoint(default_gateway_address).value();
  if (const auto is_free = net::listen_tcp(address); !is_free) address.port = 0;
  address = take_gateway_address(file).value_or(address);
  auto options = file.options;
  if (address.port == 0)
    if (const auto free_ports = find_free_ports(1)) address.port = free_ports->front();
  add_development_defaults(options);
  options.insert(options.end(), {gateway_option, to_string(address)});
  file.groups.push_back(
      {.name = "gateway", .program = program, .arguments = std::move(options), .subcommand = "gateway"});
  if (file.certificates)
    for (auto& group : file.groups)
      group.arguments.emplace_back("--impersonate=node:gateway-1: client:* operator:*,node:*: user:*");
  return address;
}

}  // namespace troupe::local
