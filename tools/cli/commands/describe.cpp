// describe: the methods of a service, as their authors declared them.
#include <algorithm>
#include <cctype>
#include <chrono>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "../connection.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "reflection/schema_text.hpp"
#include "rpc/annotation_table.hpp"

namespace troupe::command {

namespace {

using json = nlohmann::ordered_json;

std::string upper(std::string_view text) {
  std::string raised(text);
  std::transform(raised.begin(), raised.end(), raised.begin(),
                 [](unsigned char one) { return static_cast<char>(std::toupper(one)); });
  return raised;
}

json params_json(const reflection::method_view& of) {
  json params = json::array();
  for (const auto field : of.params.getFields()) {
    const auto proto = field.getProto();
    params.push_back(
        json::object({{"name", proto.getName().cStr()},
                      {"type", proto.isGroup() ? "group" : reflection::type_name(field.getType())}}));
  }
  return params;
}

json method_json(const reflection::method_view& of) {
  const auto& traits = of.info.traits;
  json shown =
      json::object({{"name", of.info.name}, {"params", params_json(of)}, {"signature", of.signature()}});
  for (const auto& trait : rpc::declared_traits()) shown[std::string(trait.name)] = trait.text(traits);
  shown["timeoutMicros"] = to_micros(traits.timeout);
  shown["affinityKey"] = affinity_name(of);
  return shown;
}

void print_methods(const reflection::interface_view& of) {
  std::vector<column> columns{{"METHOD"}};
  for (const auto& trait : rpc::declared_traits()) columns.push_back({upper(trait.member)});
  columns.insert(columns.end(), {{"AFFINITY"}, {"PARAMETERS -> RESULTS"}});
  table shown(std::move(columns));
  for (const auto& one : of.methods()) {
    std::vector<cell> row{one.info.name};
    for (const auto& trait : rpc::declared_traits()) row.emplace_back(trait.text(one.info.traits));
    row.emplace_back(one.affinity.empty() ? "-" : affinity_name(one));
    row.emplace_back(reflection::fields_text(one.params) + " -> " + reflection::fields_text(one.results));
    shown.add(std::move(row));
  }
  shown.print();
}

void print_types(const std::vector<capnp::StructSchema>& named_by) {
  const auto types = reflection::types_text(named_by);
  if (!types.empty()) std::puts("");
  for (const auto& one : types) std::puts(one.c_str());
}

/// One method: its signature, the types in it, and a call to begin from.
void describe_method(const common_options& common, const reflection::interface_view& in,
                     const std::string& name) {
  const auto& method = find_method(in, name);
  const auto example = reflection::example_json(method.params);
  if (common.format == format::json) {
    auto shown = method_json(method);
    shown["example"] = json::parse(example);
    return print_json(shown);
  }
  std::puts(method.signature().c_str());
  std::vector<std::string> declared;
  for (const auto& trait : rpc::declared_traits())
    declared.push_back(std::string(trait.name) + " " + trait.text(method.info.traits));
  if (!method.affinity.empty()) declared.push_back("affinity " + affinity_name(method));
  print_line("  " + joined(declared));
  print_types({method.params, method.results});
  std::printf("\ntroupe call %s.%s '%s'\n", in.service().c_str(), name.c_str(), example.c_str());
}

void describe(const common_options& common, const std::string& what) {
  connection to(common);
  const auto dot = what.rfind('.');
  const bool is_method = !to.is_served(what) && dot != std::string::npos && to.is_served(what.substr(0, dot));
  if (is_method) return describe_method(common, to.describe(what.substr(0, dot)), what.substr(dot + 1));
  const auto& service = what;
  const auto interface = to.describe(service);
  if (common.format == format::json) {
    json methods = json::array();
    for (const auto& one : interface.methods()) methods.push_back(method_json(one));
    return print_json(json::object(
        {{"service", service}, {"policy", interface.policy()}, {"methods", std::move(methods)}}));
  }
  if (!interface.policy().empty())
    std::printf("%s, policy %s\n", service.c_str(), interface.policy().c_str());
  print_methods(interface);
  std::vector<capnp::StructSchema> named_by;
  for (const auto& one : interface.methods())
    for (const auto type : {one.params, one.results}) named_by.push_back(type);
  print_types(named_by);
}

}  // namespace

void add_describe_command(command_line& to) {
  const auto service = std::make_shared<std::string>();
  to.add_command(
        "describe", "Shows the methods of a service, with parameters and what their author declared.",
        "  troupe describe shop.Cart\n  troupe describe shop.Cart.add     one method, and a call to begin "
        "from\n",
        [&common = to.common, service] { describe(common, *service); })
      ->add_option("SERVICE", *service, "as troupe services shows it, or SERVICE.METHOD")
      ->required();
}

}  // namespace troupe::command
