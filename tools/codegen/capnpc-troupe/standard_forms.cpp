#include "standard_forms.hpp"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "types.hpp"

namespace troupe::capnpc {

namespace {

std::optional<std::string> problem_of_optional(capnp::StructSchema::Field field) {
  const auto type = field.getType();
  if (field.getProto().getSlot().getHadExplicitDefault())
    return "an optional value cannot have a default; remove one of the two";
  if (type.isEnum())
    return "an enum needs a wrapper; declare one, as in `struct ColorValue $Troupe.wrapper { value @0 "
           ":Color; }`";
  if (!number_type(type.which()).empty())
    return "a number or Bool needs its wrapper; use a type such as Troupe.Int32Value";
  if (type.isVoid() || type.isInterface() || (type.isAnyPointer() && type.getBrandParameter() == nullptr))
    return "this type cannot be optional; remove the annotation";
  return std::nullopt;
}

std::vector<capnp::Type> arguments_of(capnp::Type type, const value_names& names) {
  if (type.isStruct()) return names.arguments_of(type.asStruct());
  std::vector<capnp::Type> arguments;
  if (type.isInterface() && type.asInterface().getProto().getIsGeneric())
    for (const auto argument :
         type.asInterface().getBrandArgumentsAtScope(type.asInterface().getProto().getId()))
      arguments.push_back(argument);
  return arguments;
}

/// The code that Cap'n Proto generates loses the schema of an enum in a type argument, so a node could not
/// describe its service.
bool has_enum_argument(capnp::Type type, const value_names& names) {
  return std::ranges::any_of(arguments_of(innermost_type(type), names), [&](capnp::Type argument) {
    return innermost_type(argument).isEnum() || has_enum_argument(argument, names);
  });
}

std::optional<std::string> problem_of_type(capnp::Type type, const value_names& names) {
  if (has_enum_argument(type, names))
    return "Cap'n Proto does not support a list of enums as a type argument; put the list into a struct";
  const auto element = innermost_type(type);
  if (!element.isStruct()) return std::nullopt;
  if (type.isList() && wire::wrapped_value(element) && !wire::is_proto_enum(element))
    return "the elements of a list need no wrapper; use the plain type, as in List(Int32)";
  if (element.asStruct().getProto().getId() == wire::map_id && !wire::map_of(element))
    return "the key of a Troupe.Map must be Text, or the wrapper of an integer or Bool such as "
           "Troupe.Int64Value";
  for (const auto argument : names.arguments_of(element.asStruct()))
    if (auto problem = problem_of_type(argument, names)) return problem;
  return std::nullopt;
}

}  // namespace

void check_standard_forms(capnp::StructSchema type, const value_names& names, const problem_sink& report) {
  const auto node = type.getProto();
  if (wire::find_annotation(node.getAnnotations(), wire::wrapper_annotation.id) && !wire::wrapped_value(type))
    report(
        node.getId(), "",
        "$Troupe.wrapper: the struct must have only the field `value`, which is a number, a Bool or an enum "
        "without a default");
  for (const auto field : type.getFields()) {
    if (field.getProto().isGroup()) continue;
    const std::string name = field.getProto().getName().cStr();
    if (const auto problem = problem_of_type(field.getType(), names)) report(node.getId(), name, *problem);
    if (!wire::is_optional(field)) continue;
    if (const auto problem = problem_of_optional(field))
      report(node.getId(), name, "$Troupe.optional: " + *problem);
  }
}

}  // namespace troupe::capnpc
