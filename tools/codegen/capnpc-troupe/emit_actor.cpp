#include "emit_actor.hpp"

#include "templates.hpp"

namespace troupe::capnpc {

std::string emit_actor_members(const service_interface& service) {
  if (!service.is_virtual()) return "";
  std::string text = "  static ::troupe::detail::actor_declaration troupe_declaration();\n";
  if (!service.state.type.empty()) text += "  using State = " + service.state.type + ";\n";
  text += "  ::troupe::task<> on_migrate(::troupe::context&, std::uint32_t) ";
  text += service.state.version > 0 ? "override = 0;\n"
                                    : "final { co_return; }  // State has no $Troupe.version\n";
  if (service.state.version > service.state.min_version)
    text +=
        "  /// Sets the fields that programs with a lower version read. Runs before each commit of the "
        "state.\n"
        "  virtual void update_old_fields(State& state) const = 0;\n"
        "  void troupe_update_old_fields() final { update_old_fields(state_.edit()); }\n";
  text += "\n protected:\n  decltype(auto) key() const { return ::troupe::detail::key_as<" +
          service.key_type + ">(troupe_activation.key()); }\n";
  for (const auto& member : service.state.members)
    text += "  " + member.type + " " + member.name + "{troupe_activation" + member.arguments + "};\n";
  return text;
}

std::string emit_actor_source(const schema_file& file) {
  std::string ids, text;
  for (const auto& service : file.interfaces)
    if (service.is_virtual()) ids += hex(service.id) + ", ";
  for (const auto& service : file.interfaces) {
    if (!service.is_virtual()) continue;
    text += expand("::troupe::detail::actor_declaration $class$::troupe_declaration() {\n  return {",
                   variables_for(service));
    text += service.state.type.empty() ? "{}, nullptr, 0"
                                       : "::capnp::Schema::from<State::Reader::Reads>(), "
                                         "::troupe::detail::typed_value<State>::make, sizeof(State)";
    text += ",\n      " + hex(file.id) + ", {" + ids + "}};\n}\n\n";
  }
  return text;
}

std::string emit_actor_ref(const service_interface& service) {
  if (!service.is_virtual() || service.value_type.empty()) return "";
  auto variables = variables_for(service);
  variables.emplace_back("key", service.key_type);
  std::string text = expand(R"(/// The stub for one actor of "$service$".
template <class Scope_>
class actor_ref<$interface$, Scope_> {
 public:
  using Key = $key$;
  actor_ref(client<$interface$> stub, Key key, const auto&... ctx)
      : stub_(std::move(stub)), actor_key_(std::move(key)), scope_(ctx...) {}
)",
                            variables);
  for (std::size_t i = 0; i < service.methods.size(); ++i) {
    const auto& spec = service.methods[i];
    if (spec.key_parameter.empty()) continue;
    const auto parameters = stub_parameters(params_without_key(spec), true);
    const auto method_variables = value_variables(service, i);
    text += expand("\n  $value_call$ $method$(", method_variables) +
            (parameters.empty() ? "" : parameters.substr(2)) +
            expand(") const {\n    return stub_.call_$index$(scope_.ctx", method_variables);
    for (const auto& field : spec.param_values.fields)
      text += ", " + (field.name == spec.key_parameter ? "actor_key_" : parameter_name(field.name));
    text += ");\n  }\n";
  }
  return text +
         expand("\n private:\n  client<$interface$> stub_;\n  Key actor_key_;\n  Scope_ scope_;\n};\n\n",
                variables);
}

}  // namespace troupe::capnpc
