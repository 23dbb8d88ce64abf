#include "emit_caf.hpp"

#include <algorithm>
#include <cctype>
#include <vector>

#include "names.hpp"
#include "templates.hpp"

namespace troupe::capnpc {

namespace {

struct typed_name {
  std::string type, name;
};

std::vector<std::size_t> unary_methods(const service_interface& service) {
  std::vector<std::size_t> indices;
  for (std::size_t i = 0; i < service.methods.size(); ++i)
    if (service.methods[i].result_item.empty() && service.methods[i].param_item.empty()) indices.push_back(i);
  return indices;
}

/// Returns the values that a message has for `list`.
std::vector<typed_name> values_of(const value_list& list) {
  if (!list.is_inline) return {{list.type, "params"}};
  std::vector<typed_name> values;
  for (const auto& field : list.fields) values.push_back({field.type, parameter_name(field.name)});
  return values;
}

/// Expands `pattern` with the `$type$` and the `$name$` of each value, and puts commas between them.
std::string list_of(const std::vector<typed_name>& values, std::string_view pattern) {
  std::string text;
  for (const auto& [type, name] : values)
    text += (text.empty() ? "" : ", ") + expand(pattern, {{"type", type}, {"name", name}});
  return text;
}

std::string after_comma(const std::string& list) { return list.empty() ? "" : ", " + list; }

/// Returns the service's namespace, such as "::shop::".
std::string scope_of(const service_interface& service) {
  return service.cpp_class.substr(0, service.cpp_class.rfind("::") + 2);
}

/// Returns the `caf_results` of a method.
std::string results_of(const method& spec) {
  std::string members;
  if (!has_single_result(spec))
    for (const auto& field : spec.result_values.fields)
      members += ", &" + spec.result_values.type + "::" + field.name;
  return "caf_results<" + result_type(spec) + members + ">";
}

std::vector<substitution> caf_variables(const service_interface& service, std::size_t index) {
  const auto& spec = service.methods[index];
  const auto params = values_of(spec.param_values);
  const auto result_types = list_of(values_of(spec.result_values), "$type$");
  auto variables = value_variables(service, index);
  variables.insert(variables.end(),
                   {{"scope", scope_of(service)},
                    {"atom", snake_case(service.class_base) + "_" + snake_case(spec.title) + "_atom"},
                    {"result_types", result_types.empty() ? "void" : result_types},
                    {"caf_results", results_of(spec)},
                    {"param_types", after_comma(list_of(params, "$type$"))},
                    {"by_value", after_comma(list_of(params, "$type$ $name$"))},
                    {"by_reference", after_comma(list_of(params, "const $type$& $name$"))},
                    {"moved", after_comma(list_of(params, "std::move($name$)"))},
                    {"names", list_of(params, "$name$")}});
  return variables;
}

std::string for_unary_methods(const service_interface& service, std::string_view pattern,
                              std::string_view separator = "") {
  std::string text;
  for (const auto index : unary_methods(service))
    text.append(text.empty() ? "" : separator).append(expand(pattern, caf_variables(service, index)));
  return text;
}

/// Returns "SHOP_CART_ADD_ATOMS" for "shop.Cart".
std::string type_id_macro(const service_interface& service) {
  auto name = service.name + ".add.atoms";
  std::ranges::transform(name, name.begin(), [](unsigned char character) {
    return std::isalnum(character) != 0 ? static_cast<char>(std::toupper(character)) : '_';
  });
  return std::isalpha(static_cast<unsigned char>(name.front())) != 0 ? name : "TROUPE_" + name;
}

}  // namespace

std::string emit_caf_actor(const service_interface& service) {
  if (unary_methods(service).empty()) return "";
  auto variables = variables_for(service);
  // CAF's macro adds the leading "::" itself.
  const auto add_id = " \\\n  CAF_ADD_TYPE_ID(block, (" + scope_of(service).substr(2) + "$atom$))";
  variables.insert(
      variables.end(),
      {{"atoms", for_unary_methods(service,
                                   "struct $atom$ : ::troupe::detail::caf_atom {};\n"
                                   "inline constexpr $atom$ $atom$_v{};\n")},
       {"signatures",
        for_unary_methods(service, "    ::caf::result<$result_types$>($atom$$param_types$)", ",\n")},
       {"macro", type_id_macro(service)},
       {"type_ids", for_unary_methods(service, add_id)}});
  return expand(R"($atoms$
/// The typed actor for "$service$".
using $base$Actor = ::troupe::caf_adapter::typed_actor<
$signatures$>;

/// Adds the atoms to a block of type IDs, which CAF 1.x requires.
#define $macro$(block)$type_ids$

)",
                variables);
}

// The handlers are templates, so that they are compiled after the application has assigned its type IDs.
std::string emit_caf_binding(const service_interface& service) {
  if (unary_methods(service).empty()) return "";
  auto variables = variables_for(service);
  const auto service_handlers = service.is_virtual() ? "" : for_unary_methods(service, R"(
    ::troupe::task<$handler_result$> $method$(::troupe::context& ctx$by_value$) override {
      return this->template pass_to_actor_<$caf_results$>(ctx, $scope$$atom$_v$moved$);
    }
)");
  const auto proxy_handlers =
      for_unary_methods(service, R"(        [proxy_, stub_]($scope$$atom$$by_reference$) {
          proxy_->template respond_with<$caf_results$>(stub_.$method$($names$));
        },
)");
  variables.insert(variables.end(), {{"actor", scope_of(service) + service.class_base + "Actor"},
                                     {"service_handlers", service_handlers},
                                     {"proxy_handlers", proxy_handlers}});
  return expand(R"(template <>
struct caf_binding<$interface$> {
  using actor = $actor$;

  template <class Service_ = $cpp_class$>
  struct published_ final : published_service<Service_> {
    using published_service<Service_>::published_service;
$service_handlers$  };

  template <class Proxy_>
  static ::caf::behavior make_behavior(Proxy_* proxy_, const client<$interface$>& stub_) {
    return {
$proxy_handlers$    };
  }
};
template <>
struct caf_binding<$actor$> : caf_binding<$interface$> {};

)",
                variables);
}

}  // namespace troupe::capnpc
