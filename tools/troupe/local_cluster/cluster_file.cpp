#include "cluster_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <span>
#include <sstream>
#include <string_view>

#include <toml++/toml.h>
#include <unistd.h>

#include "base/did_you_mean.hpp"
#include "base/name_validation.hpp"
#include "node/config/registry.hpp"
#include "node/config/toml.hpp"
#include "node/config/toml_parser.hpp"
#include "node/config/traffic_policy_file.hpp"
#include "process.hpp"
#include "router/calls/options.hpp"
#include "server/authorization/authorization_policy.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;

constexpr std::int64_t max_replicas = 1000;

/// Returns the names of the TOML tables that hold node options in a cluster file. They are the same as in a
/// node's options file, except that [node] is called [options], because [[node]] lists the programs to run.
const std::vector<std::string>& option_tables() {
  static const auto tables = [] {
    auto names = option_table_names();
    std::replace(names.begin(), names.end(), std::string("node"), std::string("options"));
    return names;
  }();
  return tables;
}

/// Returns true if `troupe up` sets this option itself for each node.
bool is_per_node_option(std::string_view option) {
  return option == "name" || option == "cluster" || option == "listen" || option == "join";
}

std::vector<std::string_view> top_level_keys() {
  std::vector<std::string_view> keys = {"cluster", "service", "program", "node"};
  keys.insert(keys.end(), option_tables().begin(), option_tables().end());
  return keys;
}

std::string reserved_option_message(std::string_view option) {
  return "the option '" + std::string(option) +
         "' is set by 'troupe up' and cannot be overridden; use the keys 'name' and 'port' to control node "
         "names "
         "and addresses";
}

void append_flag(const option_assignment& setting, std::vector<std::string>& arguments) {
  // An empty value must be an argument of its own, because "--name=" is rejected.
  if (setting.value.empty())
    arguments.insert(arguments.end(), {"--" + setting.name, ""});
  else
    arguments.push_back("--" + setting.name + "=" + setting.value);
}

/// Returns the option that `argument` sets, or an empty string if it is a value.
std::string option_set_by(std::string_view argument) {
  return argument.starts_with("--") ? normalize_option_name(argument.substr(2, argument.find('=') - 2)) : "";
}

/// Returns the position of "--". What follows is not for the node, but for a program that the node starts.
auto end_of_options(const std::vector<std::string>& arguments) { return std::ranges::find(arguments, "--"); }

/// Returns the flags in `shared` that `own` does not override, followed by `own`. Passing both would join the
/// values of a list.
std::vector<std::string> override_arguments(const std::vector<std::string>& shared,
                                            const std::vector<std::string>& own) {
  std::vector<std::string> arguments;
  bool is_kept = true;
  for (const auto& argument : shared) {
    if (const auto option = option_set_by(argument); !option.empty())
      is_kept = is_rule_option(option) ||
                std::ranges::count(own.begin(), end_of_options(own), option, option_set_by) == 0;
    if (is_kept) arguments.push_back(argument);
  }
  arguments.insert(arguments.end(), own.begin(), own.end());
  return arguments;
}

/// Parses one cluster file. Every error message starts with the file's path.
class reader {
 public:
  explicit reader(fs::path file) : file_(std::move(file)) {}

  result<cluster_file> read() const {
    try {
      return read_root(parse_toml_file(file_.string()));
    } catch (const toml::parse_error& failure) {
      return make_error(failure.source(), describe_syntax_error(failure));
    } catch (const toml_error& failure) {
      return make_error(failure.location, failure.message);
    }
  }

 private:
  result<cluster_file> read_root(const toml::table& root) const {
    if (const auto checked = check_keys(root, top_level_keys()); !checked) return checked.error();
    cluster_file cluster;
    if (const auto status = read_cluster(root, cluster); !status) return status.error();
    node_options options;
    if (const auto status = read_rules(root, cluster, cluster.options); !status) return status.error();
    if (const auto status = read_traffic_policy(root, cluster.options); !status) return status.error();
    if (const auto status = read_options(root, options, cluster.options); !status) return status.error();
    if (const auto status = read_services(root, options, cluster); !status) return status.error();
    if (const auto valid = options.validate(); !valid) return make_error({}, valid.error().message);
    auto shared_arguments = cluster.options;
    if (const auto status = read_program_options(root, shared_arguments); !status) return status.error();
    const auto* nodes = root["node"].as_array();
    if (nodes == nullptr || nodes->empty())
      return make_error(
          root["node"].node() != nullptr ? root["node"].node()->source() : toml::source_region{},
          "no [[node]] table; add one for each program, with the keys 'name' and 'run'");
    for (const auto& entry : *nodes) {
      const auto* table = entry.as_table();
      if (table == nullptr)
        return make_error(entry.source(), "'node' must be an array of tables; write [[node]]");
      auto group = read_group(*table);
      if (!group) return group.error();
      group->arguments = override_arguments(shared_arguments, group->arguments);
      for (const auto& other : cluster.groups)
        if (other.name == group->name)
          return make_error(table->source(),
                            "duplicate node name '" + group->name + "'; give each [[node]] a unique name");
      cluster.groups.push_back(*group);
    }
    return cluster;
  }

  error make_error(const toml::source_region& location, const std::string& message) const {
    std::ostringstream text;
    text << file_.string();
    if (location.begin.line > 0)
      text << ", line " << location.begin.line << ", column " << location.begin.column;
    text << ": " << message;
    return {code::invalid_argument, text.str()};
  }

  result<void> check_keys(const toml::table& table, const std::vector<std::string_view>& keys) const {
    for (const auto& [key, value] : table) {
      if (std::find(keys.begin(), keys.end(), key.str()) != keys.end()) continue;
      std::string names;
      for (const auto valid_key : keys) names.append(names.empty() ? "" : ", ").append(valid_key);
      return make_error(key.source(), "unknown key '" + std::string(key.str()) + "'; valid keys are " +
                                          names + did_you_mean(key.str(), keys));
    }
    return {};
  }

  result<void> read_cluster(const toml::table& root, cluster_file& cluster) const {
    cluster.name = fs::absolute(file_).lexically_normal().parent_path().filename().string();
    if (const auto* node = root.get("cluster")) {
      const auto* table = node->as_table();
      if (table == nullptr) return make_error(node->source(), "'cluster' must be a table; write [cluster]");
      if (auto checked = check_keys(*table, {"name", "insecure", "certificates", "allow", "allow_override",
                                             "roles", "impersonate", "served_by", "traffic_policy"});
          !checked)
        return checked;
      if (const auto* name = table->get("name")) {
        if (!name->is_string() || !is_valid_name(name->as_string()->get(), max_name_bytes))
          return make_error(name->source(), "the cluster name must be 1 to 56 characters from " +
                                                std::string(name_characters));
        cluster.name = name->as_string()->get();
      }
      for (const auto& [key, flag] :
           {std::pair("insecure", &cluster.insecure), std::pair("certificates", &cluster.certificates)})
        if (const auto* value = table->get(key)) {
          if (!value->is_boolean())
            return make_error(value->source(), std::string(key) + " must be true or false");
          *flag = value->as_boolean()->get();
        }
      if (cluster.insecure && cluster.certificates)
        return make_error(table->get("certificates")->source(),
                          "'insecure' and 'certificates' cannot both be true; remove one of them");
    }
    if (!is_valid_name(cluster.name, max_name_bytes))
      return make_error({}, "the directory name '" + cluster.name +
                                "' is not a valid cluster name; add a [cluster] table with name = \"...\"");
    return {};
  }

  /// Validates the authorization rules in the [cluster] table, and appends them to `arguments` as
  /// command-line flags for every node.
  result<void> read_rules(const toml::table& root, const cluster_file& cluster,
                          std::vector<std::string>& arguments) const {
    security::authorization_rules rules;
    toml::source_region location;
    for (const auto& [key, rule_list] :
         {std::pair("roles", &rules.roles), std::pair("allow", &rules.allow),
          std::pair("allow_override", &rules.allow_override), std::pair("impersonate", &rules.impersonate),
          std::pair("served_by", &rules.served_by)}) {
      const auto* value = root["cluster"][key].node();
      if (value == nullptr) continue;
      location = value->source();
      if (auto status = read_strings(*value, key, "\"shop.Payment.*: node:cart-*\"", *rule_list); !status)
        return status;
      for (const auto& rule : *value->as_array())
        arguments.push_back("--" + std::string(key) + "=" +
                            (rule_list == &rules.allow ? annotate_with_location(*rule.as_string())
                                                       : rule.as_string()->get()));
    }
    if (!arguments.empty() && !cluster.certificates)
      return make_error(location,
                        "authorization rules require authenticated callers; set certificates = true. To "
                        "restrict only the gateway's callers, move 'allow' and 'roles' to [options]");
    if (const auto valid = security::authorization_policy::parse(rules); !valid)
      return make_error(location, valid.error().message);
    return {};
  }

  /// Validates the policy file that the [cluster] table names, and appends its flag to `arguments`.
  result<void> read_traffic_policy(const toml::table& root, std::vector<std::string>& arguments) const {
    const auto* table = root["cluster"].as_table();
    if (table == nullptr) return {};
    const auto name = read_string(*table, "traffic_policy", "\"policy.toml\"");
    if (!name) return name.error();
    if (name->empty()) return {};
    const auto path = resolve_path(*name).string();
    if (const auto policies = read_traffic_policy_file(path); !policies)
      return make_error(table->get("traffic_policy")->source(), policies.error().message);
    arguments.push_back("--traffic_policy=" + path);
    return {};
  }

  result<void> read_arguments(const toml::node& node, std::vector<std::string>& arguments) const {
    if (auto status = read_strings(node, "arguments", "\"--zone\", \"a\"", arguments); !status) return status;
    for (const auto& argument : std::span(arguments.cbegin(), end_of_options(arguments)))
      for (const std::string_view reserved : {"--name", "--cluster", "--listen"})
        if (argument.substr(0, argument.find('=')) == reserved)
          return make_error(node.source(), reserved_option_message(reserved));
    return {};
  }

  result<void> read_strings(const toml::node& node, const std::string& key, const char* example,
                            std::vector<std::string>& strings) const {
    const auto* list = node.as_array();
    if (list == nullptr || !(list->empty() || list->is_homogeneous<std::string>()))
      return make_error(node.source(),
                        key + " must be a list of strings, for example " + key + " = [" + example + "]");
    for (const auto& element : *list) strings.push_back(element.as_string()->get());
    return {};
  }

  /// Validates the node options in the file by applying them to `options`, and appends them to `arguments` as
  /// command-line flags for every node.
  result<void> read_options(const toml::table& root, node_options& options,
                            std::vector<std::string>& arguments) const {
    for (const auto& setting : read_option_tables(root, option_tables())) {
      if (is_per_node_option(setting.name))
        return {code::invalid_argument, setting.location + reserved_option_message(setting.name)};
      if (auto status = apply_assignments({setting}, options); !status) return status;
      append_flag(setting, arguments);
    }
    return {};
  }

  /// Appends the options in the table [program] to `arguments`. Only the programs can validate them.
  result<void> read_program_options(const toml::table& root, std::vector<std::string>& arguments) const {
    for (const auto& setting : read_program_table(root, nullptr)) {
      if (find_option(setting.name) != nullptr)
        return {code::invalid_argument,
                setting.location + "'" + setting.name + "' is a node option; move it to [options]"};
      append_flag(setting, arguments);
    }
    return {};
  }

  result<void> read_services(const toml::table& root, node_options& options, cluster_file& cluster) const {
    std::string service;
    for (const auto& setting : read_service_tables(root)) {
      if (auto status = apply_assignments({setting}, options); !status) return status;
      if (const auto valid = router::options{options.routing}.validate(); !valid)
        return {code::invalid_argument, setting.location + valid.error().message};
      if (service != setting.service)
        cluster.services.push_back(setting.service + ":");
      else
        cluster.services.back() += ",";
      service = setting.service;
      constexpr std::string_view weights_prefix = "weights.";
      const auto name = std::string_view(setting.name);
      cluster.services.back()
          .append(name.substr(name.starts_with(weights_prefix) ? weights_prefix.size() : 0))
          .append("=")
          .append(setting.value);
    }
    return {};
  }

  result<node_group> read_group(const toml::table& table) const {
    if (const auto checked =
            check_keys(table, {"name", "run", "replicas", "arguments", "zone", "version_label", "port",
                               "config", "working_directory", "env"});
        !checked)
      return checked.error();
    node_group group;
    const auto* name = table.get("name");
    if (name == nullptr)
      return make_error(table.source(), "this [[node]] has no name; add one, for example name = \"cart\"");
    if (!name->is_string() || !is_valid_name(name->as_string()->get(), max_name_bytes))
      return make_error(name->source(),
                        "the node name must be 1 to 56 characters from " + std::string(name_characters));
    group.name = name->as_string()->get();

    if (const auto* replicas = table.get("replicas")) {
      const auto count = replicas->value_exact<std::int64_t>();
      if (!count || *count < 1 || *count > max_replicas)
        return make_error(replicas->source(), "'replicas' must be an integer from 1 to 1000");
      group.replicas = static_cast<unsigned>(*count);
    }
    if (const auto* arguments = table.get("arguments"))
      if (const auto status = read_arguments(*arguments, group.arguments); !status) return status.error();

    if (const auto status = read_process_settings(table, group); !status) return status.error();

    const auto* run = table.get("run");
    if (run == nullptr)
      return make_error(table.source(), "node '" + group.name + "' has no program; add run = \"PROGRAM\"");
    if (!run->is_string() || run->as_string()->get().empty())
      return make_error(run->source(), "'run' must be a non-empty string that names the program of node '" +
                                           group.name + "'");
    auto program = find_program(run->as_string()->get());
    if (!program) {
      auto failure = make_error(run->source(), program.error().message);
      failure.code = code::not_found;
      return failure;
    }
    group.program = std::move(*program);
    return group;
  }

  /// Returns the non-empty string at `key`, or an empty string if the key is absent.
  result<std::string> read_string(const toml::table& table, const char* key, const char* example) const {
    const auto* node = table.get(key);
    if (node == nullptr) return std::string();
    if (!node->is_string() || node->as_string()->get().empty())
      return make_error(node->source(),
                        std::string(key) + " must be a non-empty string, for example " + example);
    return node->as_string()->get();
  }

  fs::path resolve_path(const std::string& path) const {
    return (fs::absolute(file_).parent_path() / path).lexically_normal();
  }

  result<void> read_process_settings(const toml::table& table, node_group& group) const {
    const auto zone = read_string(table, "zone", "\"eu/a\"");
    const auto version = read_string(table, "version_label", "\"v2\"");
    const auto config = read_string(table, "config", "\"cart.toml\"");
    const auto directory = read_string(table, "working_directory", "\"data/{name}\"");
    for (const auto* setting : {&zone, &version, &config, &directory})
      if (!*setting) return setting->error();
    if (!zone->empty()) group.arguments.insert(end_of_options(group.arguments), {"--zone", *zone});
    if (!version->empty())
      group.arguments.insert(end_of_options(group.arguments), {"--version-label", *version});
    if (!config->empty()) {
      if (!fs::exists(resolve_path(*config)))
        return make_error(table.get("config")->source(),
                          "cannot find the options file " + resolve_path(*config).string());
      group.arguments.insert(end_of_options(group.arguments), {"--config", resolve_path(*config).string()});
    }
    if (!directory->empty()) group.working_directory = resolve_path(*directory);
    if (const auto* port = table.get("port")) {
      const auto first_port = port->value_exact<std::int64_t>();
      if (!first_port || *first_port < 1 || *first_port + group.replicas - 1 > 65535)
        return make_error(
            port->source(),
            "'port' must be an integer of at least 1, and the last replica's port must not exceed 65535");
      group.first_port = static_cast<std::uint16_t>(*first_port);
    }
    return read_environment(table, group);
  }

  result<void> read_environment(const toml::table& table, node_group& group) const {
    const auto* node = table.get("env");
    if (node == nullptr) return {};
    const auto* variables = node->as_table();
    if (variables == nullptr)
      return make_error(node->source(), "'env' must be a table, for example env = { DATABASE = \"cart\" }");
    for (const auto& [name, value] : *variables) {
      if (!value.is_string())
        return make_error(value.source(),
                          std::string(name.str()) + " must be a string; put its value in quotes");
      group.environment.push_back(std::string(name.str()) + "=" + value.as_string()->get());
    }
    return {};
  }

  result<fs::path> find_program(const std::string& name) const {
    const auto directory = fs::absolute(file_).lexically_normal().parent_path();
    if (auto program = local::find_program(name, directory)) return *std::move(program);
    if (fs::path(name).is_absolute())
      return error{code::not_found, "cannot find the program " + name + "; build it, or correct the path"};
    std::error_code ignored;
    return error{code::not_found, "cannot find the program '" + name + "' in " + directory.string() +
                                      ", in " +
                                      fs::read_symlink("/proc/self/exe", ignored).parent_path().string() +
                                      " or on the PATH; build it, or specify its absolute path"};
  }

  fs::path file_;
};

}  // namespace

result<cluster_file> read_cluster_file(const fs::path& path) {
  std::error_code ignored;
  const auto file = fs::is_directory(path, ignored) ? path / "cluster.toml" : path;
  if (!fs::is_regular_file(file, ignored))
    return error{code::not_found, "cannot find the cluster file " + file.string() +
                                      "; specify a cluster.toml, or a directory that contains one"};
  return reader(file).read();
}

}  // namespace troupe::local
