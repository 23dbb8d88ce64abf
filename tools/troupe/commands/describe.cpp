// `troupe describe` prints the schema of a running service (its methods, their annotations, and their types)
// and the settings that are in effect for it.
#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/reflection/json.hpp>

#include "../command_line.hpp"
#include "../connection.hpp"
#include "../effective_settings.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "base/rpc/annotation_table.hpp"
#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

std::string to_upper_case(std::string_view text) {
  std::string upper_case(text);
  std::transform(upper_case.begin(), upper_case.end(), upper_case.begin(),
                 [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  return upper_case;
}

json params_json(const reflection::method_view& method) {
  json params = json::array();
  for (const auto field : wire::visible_fields(method.params)) {
    const auto proto = field.getProto();
    params.push_back(
        json::object({{"name", proto.getName().cStr()},
                      {"type", proto.isGroup() ? "group" : reflection::type_name(field.getType())}}));
  }
  return params;
}

/// Returns the annotations that only the IDL can set. The others are shown among the effective settings.
std::vector<rpc::declared_trait> fixed_traits() {
  std::vector traits(rpc::declared_traits().begin(), rpc::declared_traits().end());
  std::erase_if(traits, [](const auto& trait) {
    return trait.member == "timeout" || trait.member == "hedge" || trait.member == "hedge_on_stall";
  });
  return traits;
}

json settings_json(const std::vector<effective_setting>& settings) {
  json object = json::object();
  for (const auto& [key, value, source] : settings)
    if (!source.empty()) object[key] = json::object({{"value", value}, {"source", source}});
  return object;
}

json method_json(const reflection::method_view& method, const effective_settings& settings) {
  const auto& traits = method.info.traits;
  json object = json::object(
      {{"name", method.info.name}, {"params", params_json(method)}, {"signature", method.signature()}});
  for (const auto& trait : rpc::declared_traits()) object[std::string(trait.name)] = trait.format(traits);
  object["timeoutMicros"] = to_micros(traits.timeout);
  object["affinityKey"] = affinity_name(method);
  if (method.error_type) object["errorType"] = reflection::path_of(*method.error_type);
  if (method.expose.has_value()) object["expose"] = *method.expose;
  if (const auto cost = reflection::cost_text(method); !cost.empty()) object["cost"] = cost;
  object["settings"] = settings_json(settings.of_method(method));
  return object;
}

void print_methods(const reflection::interface_view& interface) {
  std::vector<column> columns{{"METHOD"}};
  for (const auto& trait : fixed_traits()) columns.push_back({to_upper_case(trait.member)});
  columns.insert(columns.end(), {{"AFFINITY"}, {"COST"}, {"PARAMETERS -> RESULTS"}});
  table output(std::move(columns));
  for (const auto& method : interface.methods()) {
    std::vector<cell> row{method.info.name};
    for (const auto& trait : fixed_traits()) row.emplace_back(trait.format(method.info.traits));
    row.emplace_back(method.affinity.empty() ? "-" : affinity_name(method));
    const auto cost = reflection::cost_text(method);
    row.emplace_back(cost.empty() ? "-" : cost);
    row.emplace_back(reflection::fields_text(method.params) + " -> " +
                     reflection::fields_text(method.results));
    output.add_row(std::move(row));
  }
  output.print();
}

void print_method_settings(const reflection::interface_view& interface, const effective_settings& settings) {
  if (interface.methods().empty()) return;
  std::vector<column> columns{{"METHOD"}};
  for (const auto& setting : settings.of_method(interface.methods().front()))
    columns.push_back({to_upper_case(setting.key)});
  table output(std::move(columns));
  for (const auto& method : interface.methods()) {
    std::vector<cell> row{method.info.name};
    for (const auto& [key, value, source] : settings.of_method(method))
      row.emplace_back(source.empty() ? value : value + " (" + source + ")");
    output.add_row(std::move(row));
  }
  output.print();
  std::puts("");
}

void print_settings(const std::vector<effective_setting>& settings) {
  table output({{"SETTING"}, {"VALUE"}, {"SOURCE"}});
  for (const auto& [key, value, source] : settings)
    if (!source.empty()) output.add_row({key, value, source});
  output.print();
}

void print_settings_heading(const effective_settings& settings) {
  print_line("\nIn effect on " + settings.node_name() + ":");
}

void print_types(const std::vector<capnp::StructSchema>& root_types) {
  const auto types = reflection::types_text(root_types);
  if (!types.empty()) std::puts("");
  for (const auto& definition : types) std::puts(definition.c_str());
}

/// Prints the signature, annotations and settings of one method, the types that it uses, and an example call.
void describe_method(const common_options& common, const reflection::interface_view& interface,
                     const effective_settings& settings, const std::string& name) {
  const auto& method = find_method(interface, name);
  const auto example = reflection::example_json(method.params);
  if (common.format == format::json) {
    auto object = method_json(method, settings);
    object["node"] = settings.node_name();
    object["example"] = json::parse(example);
    return print_json(object);
  }
  std::puts(method.signature().c_str());
  std::vector<std::string> annotations;
  for (const auto& trait : fixed_traits())
    annotations.push_back(std::string(trait.name) + " " + trait.format(method.info.traits));
  if (!method.affinity.empty()) annotations.push_back("affinity " + affinity_name(method));
  if (method.expose.has_value()) annotations.emplace_back(*method.expose ? "expose true" : "expose false");
  if (const auto cost = reflection::cost_text(method); !cost.empty()) annotations.push_back("cost " + cost);
  print_line("  " + join_strings(annotations));
  print_settings_heading(settings);
  print_settings(settings.of_method(method));
  print_types({method.params, method.results});
  std::printf("\ntroupe call %s.%s '%s'\n", interface.service().c_str(), name.c_str(), example.c_str());
}

void run_describe(const common_options& common, const std::string& name, const std::string& node_name) {
  const connection cluster(common);
  const auto target = cluster.resolve_target(name);
  const auto& service = target.service;
  // Any node has options for its own calls, but only a replica has a schema of its own.
  const bool is_replica =
      std::ranges::count(cluster.members_serving(service), node_name, &membership::member::name) > 0;
  const auto& interface = cluster.describe(service, is_replica ? node_name : "");
  const effective_settings settings(cluster, interface, node_name);
  if (!target.method.empty()) return describe_method(common, interface, settings, target.method);
  if (common.format == format::json) {
    json methods = json::array();
    for (const auto& method : interface.methods()) methods.push_back(method_json(method, settings));
    return print_json(json::object({{"service", service},
                                    {"policy", interface.policy()},
                                    {"node", settings.node_name()},
                                    {"settings", settings_json(settings.of_service())},
                                    {"methods", std::move(methods)}}));
  }
  print_methods(interface);
  print_settings_heading(settings);
  print_method_settings(interface, settings);
  print_settings(settings.of_service());
  std::vector<capnp::StructSchema> root_types;
  for (const auto& method : interface.methods())
    for (const auto type : {method.params, method.results}) root_types.push_back(type);
  print_types(root_types);
}

}  // namespace

void add_describe_command(command_line& cli) {
  const auto service = std::make_shared<std::string>();
  const auto node_name = std::make_shared<std::string>();
  auto* command = cli.add_command(
      "describe", "Show the methods of a service with their types and effective settings",
      "  troupe describe shop.Cart\n\n"
      "  # Show one method and an example call\n"
      "  troupe describe shop.Cart.add\n\n"
      "  # Show the settings with which web-1 calls the service\n"
      "  troupe describe shop.Cart --node web-1\n",
      [&common = cli.common, service, node_name] { run_describe(common, *service, *node_name); });
  command->add_option("SERVICE", *service, "service name (see troupe services), or SERVICE.METHOD")
      ->required();
  command
      ->add_option("--node", *node_name,
                   "node whose options and schema are shown (default: a replica of the service)")
      ->type_name("NODE");
}

}  // namespace troupe::command
