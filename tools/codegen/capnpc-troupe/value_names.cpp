#include "value_names.hpp"

#include <algorithm>

#include "types.hpp"

namespace troupe::capnpc {

namespace {

constexpr const char* opaque_type = "::troupe::opaque_value";

}  // namespace

value_names::value_names(const node_names& names, capnp::List<schema::Node>::Reader nodes) : names_(&names) {
  for (const auto node : nodes) {
    if (!node.isInterface()) continue;
    for (const auto method : node.getInterface().getMethods()) {
      const auto title = title_case(member_name(method));
      inline_lists_.emplace(method.getParamStructType(), inline_list{node.getId(), title + "Params"});
      inline_lists_.emplace(method.getResultStructType(), inline_list{node.getId(), title + "Results"});
    }
  }
}

std::uint64_t value_names::parent_of(std::uint64_t id) const {
  const auto scope = names_->node(id).getScopeId();
  return scope != 0 ? scope : inline_lists_.at(id).interface_id;
}

std::uint64_t value_names::file_of(std::uint64_t id) const {
  return names_->node(id).isFile() ? id : file_of(parent_of(id));
}

std::string value_names::local_name(std::uint64_t id) const {
  return names_->node(id).getScopeId() != 0 ? names_->unqualified(id) : inline_lists_.at(id).name;
}

std::string value_names::flat_name(std::uint64_t id) const {
  const auto parent = parent_of(id);
  return (names_->node(parent).isFile() ? "" : flat_name(parent) + "_") + local_name(id);
}

std::string value_names::qualified(std::uint64_t id) const {
  const auto space = names_->value_namespace(file_of(id));
  return (space.empty() ? "" : "::" + space) + "::" + flat_name(id);
}

std::vector<std::string> value_names::parameters(std::uint64_t id) const {
  if (names_->node(id).isFile()) return {};
  auto all = parameters(parent_of(id));
  for (const auto parameter : names_->node(id).getParameters()) {
    std::string name = parameter.getName().cStr();
    while (std::ranges::find(all, name) != all.end()) name += '_';  // it hides a parameter of a parent
    all.push_back(std::move(name));
  }
  return all;
}

std::vector<capnp::Type> value_names::arguments_of(capnp::StructSchema type) const {
  std::vector<capnp::Type> all;
  for (auto id = type.getProto().getId(); !names_->node(id).isFile(); id = parent_of(id))
    for (auto i = names_->node(id).getParameters().size(); i > 0; --i)
      all.insert(all.begin(), type.getBrandArgumentsAtScope(id)[i - 1]);
  return all;
}

std::string value_names::struct_type(capnp::StructSchema type) const {
  const auto id = type.getProto().getId();
  if (wire::is_proto_enum(type) && has_value_type(id)) return qualified(id);
  if (const auto wrapped = wire::wrapped_value(type)) return type_of(wrapped->getType());
  if (id != wire::map_id && !has_value_type(id)) return opaque_type;
  std::vector<std::string> arguments;
  for (const auto argument : arguments_of(type)) arguments.push_back(type_of(argument));
  return (id == wire::map_id ? "std::map" : qualified(id)) + template_list(arguments);
}

std::string value_names::type_of(capnp::Type type) const {
  if (type.isVoid()) return "std::monostate";
  if (type.isText()) return "std::string";
  if (type.isData()) return "::troupe::byte_vector";
  if (type.isStruct()) return struct_type(type.asStruct());
  if (type.isEnum()) {
    const auto id = type.asEnum().getProto().getId();
    return has_value_type(id) ? qualified(id) : "std::uint16_t";
  }
  if (type.isList()) {
    const auto element = type_of(type.asList().getElementType());
    return element == opaque_type ? element : "std::vector<" + element + ">";
  }
  if (type.isAnyPointer()) {
    KJ_IF_MAYBE (parameter, type.getBrandParameter()) {
      return parameters(
          parameter->scopeId)[parameters(parent_of(parameter->scopeId)).size() + parameter->index];
    }
  }
  const auto number = number_type(type.which());
  return number.empty() ? opaque_type : std::string(number);
}

std::string template_list(const std::vector<std::string>& arguments, const std::string& prefix) {
  std::string text;
  for (const auto& argument : arguments) text += (text.empty() ? "<" : ", ") + prefix + argument;
  return text.empty() ? text : text + ">";
}

capnp::Type innermost_type(capnp::Type type) {
  return type.isList() ? innermost_type(type.asList().getElementType()) : type;
}

}  // namespace troupe::capnpc
