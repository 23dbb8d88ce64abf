#include "templates.hpp"

#include <algorithm>
#include <set>

#include <troupe/result.hpp>

namespace troupe::capnpc {

namespace {

// Returns the type of a stub's unsent call. `sent` and `item` are empty if the method has no such stream.
std::string call_type(const std::string& result, const std::string& item, const std::string& sent) {
  if (sent.empty())
    return item.empty() ? "::troupe::call<" + result + ">"
                        : "::troupe::stream_call<" + result + ", " + item + ">";
  return item.empty() ? "::troupe::upload_call<" + result + ", " + sent + ">"
                      : "::troupe::bidi_call<" + result + ", " + item + ", " + sent + ">";
}

// Adds the variables for the zero-copy handler's `source` and `sink` parameters.
void add_stream_variables(const method& spec, std::vector<substitution>& variables) {
  const auto source = spec.param_item.empty() ? "" : ", ::troupe::source<" + spec.param_item + ">";
  const auto sink = spec.result_item.empty() ? "" : ", ::troupe::sink<" + spec.result_item + ">";
  variables.insert(
      variables.end(),
      {{"streams", source + sink},
       {"stream_arguments", (source.empty() ? "" : source + " sent") + (sink.empty() ? "" : sink + " items")},
       {"streams_of_context",
        (source.empty() ? "" : source + "(ctx)") + (sink.empty() ? "" : sink + "(ctx)")}});
}

// Returns the handler's parameters after the context. Each starts with a comma.
std::string handler_parameters(const method& spec, bool has_names) {
  std::string text;
  std::set<std::string> used;
  const auto add = [&](const std::string& type, const std::string& name) {
    const bool is_new = used.insert(name).second;  // a result may have the name of a parameter
    text += ", " + type + (!has_names ? "" : " " + (is_new ? parameter_name(name) : "result_" + name));
  };
  const auto params = params_without_key(spec);
  if (!params.is_inline) add(params.type, "params");
  for (const auto& field : params.fields) add(field.type, field.name);
  if (!params.item.empty()) add("::troupe::source<" + params.item + ">", params.stream_name);
  if (!spec.result_item.empty()) add(sink_type(spec), spec.result_values.stream_name);
  return text;
}

std::string stub_parameter_type(const value_field& field) {
  if (field.type == "std::string") return "::troupe::text_argument";
  if (field.type == "::troupe::byte_vector") return "::troupe::data_argument";
  return field.visit_as == "scalar" ? field.type : "const " + field.type + "&";
}

}  // namespace

value_list params_without_key(const method& spec) {
  auto params = spec.param_values;
  std::erase_if(params.fields, [&](const auto& field) { return field.name == spec.key_parameter; });
  return params;
}

std::string stub_parameters(const value_list& params, bool has_defaults) {
  if (!params.is_inline) return ", const " + params.type + "& params";
  std::string text;
  for (auto field = params.fields.rbegin(); field != params.fields.rend(); ++field) {
    has_defaults = has_defaults && field->may_be_omitted;
    const auto value = field->default_value.empty() ? "{}" : field->default_value;
    text.insert(0, ", " + stub_parameter_type(*field) + " " + parameter_name(field->name) +
                       (has_defaults ? " = " + value : ""));
  }
  return text;
}

std::string expand(std::string_view text, const std::vector<substitution>& variables) {
  std::string output;
  for (;;) {
    const auto open = text.find('$');
    const auto close = open == std::string_view::npos ? open : text.find('$', open + 1);
    output += text.substr(0, open);
    if (close == std::string_view::npos) return output;
    const auto name = text.substr(open + 1, close - open - 1);
    const auto variable = std::ranges::find(variables, name, &substitution::first);
    TROUPE_INVARIANT(variable != variables.end());
    output += variable->second;
    text.remove_prefix(close + 1);
  }
}

std::vector<substitution> variables_for(const service_interface& service) {
  return {{"class", service.class_base + "Service"},
          {"kind", service.is_virtual() ? "virtual_actor" : "service"},
          {"base", service.class_base},
          {"cpp_class", service.cpp_class},
          {"type", service.cpp_type},
          {"interface", service.value_type.empty() ? service.cpp_type : service.value_type},
          {"service", service.name},
          {"id", hex(service.id)}};
}

std::vector<substitution> variables_for(const service_interface& service, std::size_t index) {
  const auto& method = service.methods[index];
  auto variables = variables_for(service);
  variables.insert(variables.end(),
                   {{"method", method.cpp_name},
                    {"title", method.title},
                    {"name", method.name},
                    {"ordinal", std::to_string(method.ordinal)},
                    {"index", std::to_string(index)},
                    {"params", method.params},
                    {"item", method.result_item},
                    {"const", method.is_interleaved ? " const" : ""},
                    {"call", call_type(method.results, method.result_item, method.param_item)},
                    {"results", method.results}});
  add_stream_variables(method, variables);
  return variables;
}

bool has_single_result(const method& spec) { return spec.result_values.fields.size() == 1; }

std::string result_type(const method& spec) {
  const auto& results = spec.result_values;
  if (results.is_inline && results.fields.empty()) return "void";
  return has_single_result(spec) ? results.fields.front().type : results.type;
}

std::string handler_result_type(const method& spec) {
  return spec.result_item.empty() ? result_type(spec) : "void";
}

std::string sink_type(const method& spec) {
  const auto head = result_type(spec);
  return "::troupe::sink<" + spec.result_values.item + (head == "void" ? "" : ", " + head) + ">";
}

std::string parameter_name(const std::string& name) { return name == "ctx" ? "ctx_" : name; }

std::vector<substitution> value_variables(const service_interface& service, std::size_t index) {
  const auto& spec = service.methods[index];
  const auto& params = spec.param_values;
  std::string arguments = params.is_inline ? "" : ", params";
  for (const auto& field : params.fields) arguments += ", " + parameter_name(field.name);
  const auto parameters = stub_parameters(params, true);
  auto variables = variables_for(service, index);
  variables.insert(variables.end(),
                   {{"value_call", call_type(result_type(spec), spec.result_values.item, params.item)},
                    {"handler_result", handler_result_type(spec) == "void" ? "" : handler_result_type(spec)},
                    {"handler_parameters", handler_parameters(spec, true)},
                    {"handler_types", handler_parameters(spec, false)},
                    {"parameters", parameters.empty() ? "" : parameters.substr(2)},
                    {"more_parameters", parameters},
                    {"all_parameters", stub_parameters(params, false)},
                    {"arguments", arguments}});
  return variables;
}

}  // namespace troupe::capnpc
