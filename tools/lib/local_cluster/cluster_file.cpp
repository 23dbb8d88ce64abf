#include "cluster_file.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <sstream>
#include <string_view>

#include <toml++/toml.h>
#include <unistd.h>

#include "base/did_you_mean.hpp"
#include "base/name_validation.hpp"
#include "config/registry.hpp"
#include "config/toml.hpp"
#include "security/authorization/authorization_policy.hpp"

namespace troupe::local {

namespace {

namespace fs = std::filesystem;

constexpr std::int64_t replicas_max = 1000;

/// The tables of options that it may have. Those that files of options have in [node] are in [options]: here
/// [node] is the list of its nodes.
const std::vector<std::string>& option_tables() {
  static const auto tables = [] {
    auto names = option_table_names();
    std::replace(names.begin(), names.end(), std::string("node"), std::string("options"));
    return names;
  }();
  return tables;
}

/// Whether `troupe up` gives each node another value of it.
bool is_of_one_node(std::string_view option) {
  return option == "name" || option == "cluster" || option == "listen" || option == "join";
}

std::vector<std::string_view> top_level_keys() {
  std::vector<std::string_view> keys = {"cluster", "service", "node"};
  keys.insert(keys.end(), option_tables().begin(), option_tables().end());
  return keys;
}

std::string said_by_up(std::string_view option) {
  return "troupe up says " + std::string(option) +
         " itself: a node's name is its group's, with a number, and where it listens follows from port";
}

/// Reads one file; every error names it.
class reader {
 public:
  explicit reader(fs::path file) : file_(std::move(file)) {}

  result<cluster_file> read() const {
    toml::table root;
    try {
      root = toml::parse_file(file_.string());
    } catch (const toml::parse_error& problem) {
      return wrong(problem.source(), describe_syntax_error(problem));
    }
    if (const auto known = only(root, top_level_keys()); !known) return known.error();
    cluster_file read;
    if (const auto done = read_cluster(root, read); !done) return done.error();
    node_options options;
    if (const auto done = read_rules(root, read, read.options); !done) return done.error();
    if (const auto done = read_options(root, options, read.options); !done) return done.error();
    if (const auto done = read_services(root, options, read); !done) return done.error();
    if (const auto sound = options.validate(); !sound) return wrong({}, sound.error().message);
    const auto* nodes = root["node"].as_array();
    if (nodes == nullptr || nodes->empty())
      return wrong(root["node"].node() != nullptr ? root["node"].node()->source() : toml::source_region{},
                   "there is no [[node]]: write one for each program, with name and run");
    for (const auto& entry : *nodes) {
      const auto* table = entry.as_table();
      if (table == nullptr) return wrong(entry.source(), "node is a list of tables: write [[node]]");
      auto group = read_group(*table);
      if (!group) return group.error();
      group->arguments.insert(group->arguments.begin(), read.options.begin(), read.options.end());
      for (const auto& other : read.groups)
        if (other.name == group->name)
          return wrong(table->source(),
                       "there are two nodes '" + group->name + "': give each a name of its own");
      read.groups.push_back(*group);
    }
    return read;
  }

 private:
  error wrong(const toml::source_region& where, const std::string& what) const {
    std::ostringstream text;
    text << file_.string();
    if (where.begin.line > 0) text << ", line " << where.begin.line << ", column " << where.begin.column;
    text << ": " << what;
    return {code::invalid_argument, text.str()};
  }

  result<void> only(const toml::table& table, const std::vector<std::string_view>& keys) const {
    for (const auto& [key, value] : table) {
      if (std::find(keys.begin(), keys.end(), key.str()) != keys.end()) continue;
      std::string names;
      for (const auto one : keys) names.append(names.empty() ? "" : ", ").append(one);
      return wrong(key.source(), "'" + std::string(key.str()) + "' means nothing here; there are " + names +
                                     did_you_mean(key.str(), keys));
    }
    return {};
  }

  result<void> read_cluster(const toml::table& root, cluster_file& into) const {
    into.name = fs::absolute(file_).lexically_normal().parent_path().filename().string();
    if (const auto* node = root.get("cluster")) {
      const auto* table = node->as_table();
      if (table == nullptr) return wrong(node->source(), "cluster is a table: write [cluster]");
      if (auto known = only(
              *table, {"name", "insecure", "certificates", "allow", "roles", "impersonate", "served_by"});
          !known)
        return known;
      if (const auto* name = table->get("name")) {
        if (!name->is_string() || !is_name(name->as_string()->get(), name_bytes_max))
          return wrong(name->source(),
                       "a cluster's name is 1 to 56 characters of " + std::string(name_characters));
        into.name = name->as_string()->get();
      }
      for (const auto& [key, flag] :
           {std::pair("insecure", &into.insecure), std::pair("certificates", &into.certificates)})
        if (const auto* said = table->get(key)) {
          if (!said->is_boolean()) return wrong(said->source(), std::string(key) + " is true or false");
          *flag = said->as_boolean()->get();
        }
      if (into.insecure && into.certificates)
        return wrong(table->get("certificates")->source(),
                     "an insecure cluster has no certificates: write one of both");
    }
    if (!is_name(into.name, name_bytes_max))
      return wrong({}, "the folder's name '" + into.name +
                           "' cannot name the cluster: write [cluster] with name = \"...\"");
    return {};
  }

  /// Who may call what, as arguments of every node.
  result<void> read_rules(const toml::table& root, const cluster_file& read,
                          std::vector<std::string>& into) const {
    security::authorization_rules rules;
    toml::source_region where;
    for (const auto& [key, texts] :
         {std::pair("roles", &rules.roles), std::pair("allow", &rules.allow),
          std::pair("impersonate", &rules.impersonate), std::pair("served_by", &rules.served_by)}) {
      const auto* said = root["cluster"][key].node();
      if (said == nullptr) continue;
      where = said->source();
      if (auto done = read_texts(*said, key, "\"shop.Payment.*: node:cart-*\"", *texts); !done) return done;
      for (const auto& one : *said->as_array())
        into.push_back("--" + std::string(key) + "=" +
                       (texts == &rules.allow ? with_place(*one.as_string()) : one.as_string()->get()));
    }
    if (!into.empty() && !read.certificates)
      return wrong(where,
                   "rules need to know who calls: write certificates = true, too. To restrict only the "
                   "gateway's callers, put allow and roles in [options]");
    if (const auto sound = security::authorization_policy::parse(rules); !sound)
      return wrong(where, sound.error().message);
    return {};
  }

  result<void> read_arguments(const toml::node& node, std::vector<std::string>& into) const {
    if (auto done = read_texts(node, "arguments", "\"--zone\", \"a\"", into); !done) return done;
    for (const auto& one : into)
      for (const std::string_view own : {"--name", "--cluster", "--listen"})
        if (one.substr(0, one.find('=')) == own) return wrong(node.source(), said_by_up(own));
    return {};
  }

  result<void> read_texts(const toml::node& node, const std::string& key, const char* such_as,
                          std::vector<std::string>& into) const {
    const auto* list = node.as_array();
    if (list == nullptr || !(list->empty() || list->is_homogeneous<std::string>()))
      return wrong(node.source(), key + " is a list of texts: " + key + " = [" + such_as + "]");
    for (const auto& one : *list) into.push_back(one.as_string()->get());
    return {};
  }

  /// What the tables of options say, checked in `options`, as arguments of every node.
  result<void> read_options(const toml::table& root, node_options& options,
                            std::vector<std::string>& into) const {
    std::vector<toml_setting> said;
    if (const auto problem = read_option_tables(root, option_tables(), said))
      return wrong(problem->where, problem->what);
    for (const auto& one : said) {
      if (is_of_one_node(one.name)) return wrong(one.where, said_by_up(one.name));
      if (const auto done = apply({{one.name, one.value, "", one.name, ""}}, options); !done)
        return wrong(one.where, done.error().message);
      into.push_back("--" + one.name + "=" + one.value);
    }
    return {};
  }

  result<void> read_services(const toml::table& root, node_options& options, cluster_file& into) const {
    std::vector<toml_setting> said;
    const auto* tables = root.get("service");
    if (tables == nullptr) return {};
    if (const auto problem = read_service_tables(*tables, said)) return wrong(problem->where, problem->what);
    std::string service;
    for (const auto& one : said) {
      if (const auto done = set_for_service(options, one.service, one.name, one.value); !done)
        return wrong(one.where, done.error().message);
      if (const auto sound = options.routing.validate(); !sound)
        return wrong(one.where, sound.error().message);
      if (service != one.service)
        into.services.push_back(one.service + ":");
      else
        into.services.back() += ",";
      service = one.service;
      constexpr std::string_view in_weights = "weights.";
      const auto name = std::string_view(one.name);
      into.services.back()
          .append(name.substr(name.starts_with(in_weights) ? in_weights.size() : 0))
          .append("=")
          .append(one.value);
    }
    return {};
  }

  result<node_group> read_group(const toml::table& table) const {
    if (const auto known = only(table, {"name", "run", "replicas", "arguments", "zone", "port", "config",
                                        "working_directory", "env"});
        !known)
      return known.error();
    node_group group;
    const auto* name = table.get("name");
    if (name == nullptr) return wrong(table.source(), "this [[node]] has no name: write name = \"cart\"");
    if (!name->is_string() || !is_name(name->as_string()->get(), name_bytes_max))
      return wrong(name->source(), "a node's name is 1 to 56 characters of " + std::string(name_characters));
    group.name = name->as_string()->get();

    if (const auto* replicas = table.get("replicas")) {
      const auto count = replicas->value_exact<std::int64_t>();
      if (!count || *count < 1 || *count > replicas_max)
        return wrong(replicas->source(), "replicas is a whole number from 1 to 1000");
      group.replicas = static_cast<unsigned>(*count);
    }
    if (const auto* said = table.get("arguments"))
      if (const auto done = read_arguments(*said, group.arguments); !done) return done.error();

    if (const auto done = read_surroundings(table, group); !done) return done.error();

    const auto* run = table.get("run");
    if (run == nullptr)
      return wrong(table.source(), "node '" + group.name + "' has no program: write run = \"PROGRAM\"");
    if (!run->is_string() || run->as_string()->get().empty())
      return wrong(run->source(), "run is a text, the program of node '" + group.name + "'");
    auto program = find_program(run->as_string()->get());
    if (!program) {
      auto problem = wrong(run->source(), program.error().message);
      problem.code = code::not_found;
      return problem;
    }
    group.program = std::move(*program);
    return group;
  }

  /// A text, or nothing where the key is not there.
  result<std::string> read_text(const toml::table& table, const char* key, const char* such_as) const {
    const auto* node = table.get(key);
    if (node == nullptr) return std::string();
    if (!node->is_string() || node->as_string()->get().empty())
      return wrong(node->source(), std::string(key) + " is a text, such as " + such_as);
    return node->as_string()->get();
  }

  fs::path beside_file(const std::string& path) const {
    return (fs::absolute(file_).parent_path() / path).lexically_normal();
  }

  result<void> read_surroundings(const toml::table& table, node_group& group) const {
    const auto zone = read_text(table, "zone", "\"eu/a\"");
    const auto config = read_text(table, "config", "\"cart.toml\"");
    const auto folder = read_text(table, "working_directory", "\"data/{name}\"");
    for (const auto* each : {&zone, &config, &folder})
      if (!*each) return each->error();
    if (!zone->empty()) group.arguments.insert(group.arguments.end(), {"--zone", *zone});
    if (!config->empty()) {
      if (!fs::exists(beside_file(*config)))
        return wrong(table.get("config")->source(),
                     "there is no options file " + beside_file(*config).string());
      group.arguments.insert(group.arguments.end(), {"--config", beside_file(*config).string()});
    }
    if (!folder->empty()) group.working_directory = beside_file(*folder);
    if (const auto* port = table.get("port")) {
      const auto first = port->value_exact<std::int64_t>();
      if (!first || *first < 1 || *first + group.replicas - 1 > 65535)
        return wrong(port->source(), "port is a number from 1, and that of the last replica at most 65535");
      group.first_port = static_cast<std::uint16_t>(*first);
    }
    return read_environment(table, group);
  }

  result<void> read_environment(const toml::table& table, node_group& group) const {
    const auto* node = table.get("env");
    if (node == nullptr) return {};
    const auto* all = node->as_table();
    if (all == nullptr) return wrong(node->source(), "env is a table: env = { DATABASE = \"cart\" }");
    for (const auto& [name, value] : *all) {
      if (!value.is_string())
        return wrong(value.source(), std::string(name.str()) + " is a text: write it in quotes");
      group.environment.push_back(std::string(name.str()) + "=" + value.as_string()->get());
    }
    return {};
  }

  result<fs::path> find_program(const std::string& name) const {
    std::vector<fs::path> candidates;
    const fs::path wanted(name);
    if (wanted.is_absolute()) {
      candidates = {wanted};
    } else {
      candidates.push_back(fs::absolute(file_).parent_path() / wanted);
      std::error_code ignored;
      const auto self = fs::read_symlink("/proc/self/exe", ignored);
      if (!ignored) candidates.push_back(self.parent_path() / wanted);
      const char* path = std::getenv("PATH");
      std::istringstream folders(path != nullptr ? path : "");
      for (std::string folder; std::getline(folders, folder, ':');)
        if (!folder.empty()) candidates.push_back(fs::path(folder) / wanted);
    }
    for (const auto& one : candidates) {
      std::error_code ignored;
      if (fs::is_regular_file(one, ignored) && ::access(one.c_str(), X_OK) == 0)
        return fs::absolute(one).lexically_normal();
    }
    if (wanted.is_absolute())
      return error{code::not_found, "there is no program " + name + ": build it, or correct the path"};
    return error{code::not_found, "there is no program '" + name + "' in " +
                                      candidates[0].lexically_normal().parent_path().string() + ", in " +
                                      (candidates.size() > 1 ? candidates[1].parent_path().string() : "") +
                                      " or on the PATH: build it, or write its absolute path"};
  }

  fs::path file_;
};

}  // namespace

result<cluster_file> read_cluster_file(const fs::path& path) {
  std::error_code ignored;
  const auto file = fs::is_directory(path, ignored) ? path / "cluster.toml" : path;
  if (!fs::is_regular_file(file, ignored))
    return error{code::not_found, "there is no cluster file " + file.string() +
                                      ": name a cluster.toml, or a folder that has one"};
  return reader(file).read();
}

}  // namespace troupe::local
