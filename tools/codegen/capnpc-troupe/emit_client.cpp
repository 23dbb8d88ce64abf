#include "emit_client.hpp"

#include "emit_values.hpp"
#include "templates.hpp"

namespace troupe::capnpc {

namespace {

// --- The stub with value types -------------------------------------------------------------------------

std::string emit_value_client_class(const service_interface& service) {
  std::string text = expand(R"(/// The client stub for "$service$".
template <>
class client<$interface$> : public ::troupe::client_base {
 public:
  using Interface = $interface$;
  using Service = $cpp_class$;
  using client_base::client_base;

  static const ::troupe::interface_descriptor& descriptor() { return Service::descriptor(); }
)",
                            variables_for(service));
  std::string makers = "\n private:\n";
  if (service.is_virtual()) makers += "  template <class, class>\n  friend class actor_ref;\n";
  for (std::size_t i = 0; i < service.methods.size(); ++i) {
    const auto variables = value_variables(service, i);
    text += expand(R"(
  /// $name$ @$ordinal$
  $value_call$ $method$($parameters$) const {
    return this->call_$index$(nullptr$arguments$);
  }
  $value_call$ $method$(const ::troupe::context& ctx$more_parameters$) const {
    return this->call_$index$(&ctx$arguments$);
  }
)",
                   variables);
    makers += expand("  $value_call$ call_$index$(const ::troupe::context* ctx$all_parameters$) const;\n",
                     variables);
  }
  return text + makers + "};\n\n";
}

// Inline parameters are written one by one, so that they need not be copied into a struct first. The local
// names end with an underscore, which the name of a parameter has only if it is a keyword.
std::string emit_value_client_method(const service_interface& service, std::size_t index) {
  const auto& spec = service.methods[index];
  const auto& params = spec.param_values;
  std::string text =
      R"($value_call$ client<$interface$>::call_$index$(const ::troupe::context* ctx$all_parameters$) const {
  const auto write_ = [&](::capnp::AnyPointer::Builder target_) {
)";
  if (params.is_inline)
    text += "    ::troupe::detail::struct_writer writer_(target_.initAs<$params$>());\n";
  else
    text += "    ::troupe::detail::write_pointer(target_, params);\n";
  for (const auto& field : params.fields)
    text += "    writer_." + field.visit_as + "(" + emit_field_info(field) + ", " +
            parameter_name(field.name) + ");\n";
  text += "  };\n  return $value_call$(this->make_call(Service::descriptor(), $index$, ctx, write_)";
  if (const auto& results = spec.result_values; has_single_result(spec))
    text += ",\n      ::troupe::detail::decode_member<" + results.type + ", &" + results.type +
            "::" + results.fields.front().name + ">";
  return expand(text + ");\n}\n\n", value_variables(service, index));
}

// --- Zero-copy client stub -----------------------------------------------------------------------------

std::string argument_list(const std::vector<argument>& plain) {
  std::string text;
  for (const auto& argument : plain)
    text += (text.empty() ? "" : ", ") + argument.cpp_type + " " + argument.name;
  return text;
}

std::string argument_list_after_context(const std::vector<argument>& plain) {
  return "const ::troupe::context& ctx" + (plain.empty() ? "" : ", " + argument_list(plain));
}

std::string emit_client_method(const service_interface& service, std::size_t index) {
  const auto& method = service.methods[index];
  auto variables = variables_for(service, index);
  std::string text = expand("\n  /// $name$ @$ordinal$\n", variables);
  for (const auto& plain : method.overloads)
    for (const auto& arguments : {argument_list(plain), argument_list_after_context(plain)})
      text += expand("  $call$ $method$(", variables) + arguments + ") const;\n";
  if (!method.has_builder_overload) return text;
  return text + expand(R"(  template <::troupe::builder_of<$params$> Build>
  $call$ $method$(Build&& build) const {
    return $call$(this->make_call(descriptor(), $index$, nullptr,
        [&](auto target) { ::troupe::detail::build_in<$params$>(target, build); }));
  }
  template <::troupe::builder_of<$params$> Build>
  $call$ $method$(const ::troupe::context& ctx, Build&& build) const {
    return $call$(this->make_call(descriptor(), $index$, &ctx,
        [&](auto target) { ::troupe::detail::build_in<$params$>(target, build); }));
  }
)",
                       variables);
}

std::string emit_plain_body(const service_interface& service, std::size_t index,
                            const std::vector<argument>& plain, const std::string& arguments,
                            const std::string& context) {
  auto variables = variables_for(service, index);
  variables.emplace_back("arguments", arguments);
  variables.emplace_back("context", context);
  std::string text = expand(R"($call$ client<$type$>::$method$($arguments$) const {
  return $call$(this->make_call(descriptor(), $index$, $context$, [&](::capnp::AnyPointer::Builder target_) {
    [[maybe_unused]] auto params = target_.initAs<$params$>();
)",
                            variables);
  for (const auto& argument : plain)
    if (argument.blob_offset)
      text += "    ::troupe::detail::struct_writer(::kj::cp(params)).pointer({.offset = " +
              std::to_string(*argument.blob_offset) + "}, " + argument.name + ");\n";
    else
      text += "    params.set" + argument.member + "(" + argument.name + ");\n";
  return text + "  }));\n}\n\n";
}

}  // namespace

std::string emit_client_class(const service_interface& service) {
  auto variables = variables_for(service);
  std::string text = expand(
      R"(/// The zero-copy stub for "$service$". Overloads that take `build` call it with the parameters' `Builder`.
template <>
class client<$type$> : public ::troupe::client_base {
 public:
  using Interface = $type$;
  using Service = $cpp_class$;
  using client_base::client_base;

  static const ::troupe::interface_descriptor& descriptor() { return Service::descriptor(); }
)",
      variables);
  for (std::size_t i = 0; i < service.methods.size(); ++i) text += emit_client_method(service, i);
  return text + "};\n\n" + (service.value_type.empty() ? "" : emit_value_client_class(service));
}

std::string emit_client_source(const service_interface& service) {
  std::string text;
  for (std::size_t i = 0; i < service.methods.size(); ++i)
    for (const auto& plain : service.methods[i].overloads) {
      text += emit_plain_body(service, i, plain, argument_list(plain), "nullptr");
      text += emit_plain_body(service, i, plain, argument_list_after_context(plain), "&ctx");
    }
  for (std::size_t i = 0; i < service.methods.size() && !service.value_type.empty(); ++i)
    text += emit_value_client_method(service, i);
  return text;
}

}  // namespace troupe::capnpc
