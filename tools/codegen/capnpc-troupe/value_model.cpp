#include "value_model.hpp"

#include <algorithm>
#include <utility>

#include "actor_state.hpp"
#include "literals.hpp"
#include "standard_forms.hpp"
#include "types.hpp"

namespace troupe::capnpc {

namespace {

using category = value_type::category;

bool is_in_union(capnp::StructSchema::Field field) {
  return field.getProto().getDiscriminantValue() != schema::Field::NO_DISCRIMINANT;
}

/// Void carries no data, and a capability, such as the marker `Troupe.Stream`, has no value type. The data of
/// a hidden field is kept among the struct's unknown fields.
bool has_data(capnp::StructSchema::Field field) {
  return !field.getType().isVoid() && !innermost_type(field.getType()).isInterface() &&
         !wire::is_hidden(field);
}

bool is_generic_struct(capnp::Type type) {
  return type.isStruct() && type.asStruct().getProto().getIsGeneric() &&
         type.asStruct().getProto().getId() != wire::map_id;
}

bool is_secret(wire::annotation_list annotations) {
  return wire::find_annotation(annotations, wire::secret_annotation.id).has_value();
}

std::vector<capnp::StructSchema::Field> in_code_order(capnp::StructSchema type) {
  std::vector<capnp::StructSchema::Field> fields;
  for (const auto field : type.getFields()) fields.push_back(field);
  std::ranges::sort(fields, {}, [](const auto& field) { return field.getProto().getCodeOrder(); });
  return fields;
}

/// Returns the C++ name of a field, which must differ from the members that the generator adds.
std::string field_name(capnp::StructSchema::Field field) {
  const auto name = value_identifier(field.getProto());
  const bool has_union = field.getContainingStruct().getUnionFields().size() > 0;
  return name == "unknown_fields" || (has_union && name == "which") ? name + "_" : name;
}

}  // namespace

value_file value_reader::read_file(std::uint64_t file) {
  file_id_ = file;
  file_ = {};
  check_declarations(file);
  if (!nodes_.has_values(file)) return {};
  for (const auto child : children_of(file)) add_declaration(child);
  file_.constants = constants_of(file);
  std::stable_partition(file_.types.begin(), file_.types.end(),
                        [](const auto& type) { return type.kind == category::enumeration; });
  file_.used_files.erase(file);
  return std::exchange(file_, {});
}

std::vector<value_field> value_reader::read_plain_fields(std::uint64_t id) {
  std::vector<value_field> fields;
  for (const auto field : in_code_order(loader_.get(id).asStruct()))
    if (has_data(field)) fields.push_back(read_slot(field, id));
  return fields;
}

void value_reader::check_declarations(std::uint64_t id) {
  for (const auto child : children_of(id)) check_declarations(child);
  if (!nodes_.node(id).isStruct()) return;
  const auto type = loader_.getUnbound(id).asStruct();
  check_standard_forms(type, names_, report_);
  if (!is_actor_state(id, nodes_)) check_not_state(type, report_);
  for (const auto field : type.getFields())
    if (field.getProto().isGroup()) check_declarations(field.getProto().getGroup().getTypeId());
}

// Returns the nested types, and the inline lists of an interface's methods. A wrapper is included, although
// it has no type of its own.
std::vector<std::uint64_t> value_reader::children_of(std::uint64_t id) const {
  std::vector<std::uint64_t> children;
  const auto node = nodes_.node(id);
  for (const auto nested : node.getNestedNodes())
    if (const auto child = nodes_.node(nested.getId()); !child.isConst() && !child.isAnnotation())
      children.push_back(nested.getId());
  if (!node.isInterface()) return children;
  for (const auto method : node.getInterface().getMethods())
    for (const auto list : {method.getParamStructType(), method.getResultStructType()})
      if (nodes_.node(list).getScopeId() == 0 && !nodes_.node(list).getIsGeneric() &&
          !wire::is_removed(method.getAnnotations()))
        children.push_back(list);
  return children;
}

void value_reader::add_declaration(std::uint64_t id) {
  const auto node = nodes_.node(id);
  if (node.isStruct()) add_struct(id);
  if (is_enum(id)) add_enum(id);
  if (node.isInterface()) {
    auto type = start_type(id, category::scope);
    for (const auto superclass : node.getInterface().getSuperclasses())
      if (names_.has_value_type(superclass.getId()))
        file_.used_files.insert(names_.file_of(superclass.getId()));
    for (const auto method : node.getInterface().getMethods())
      for (const auto list : {method.getParamStructType(), method.getResultStructType()})
        note_uses_of_list(loader_.get(list).asStruct());
    file_.types.push_back(std::move(type));
  }
  for (const auto child : children_of(id)) add_declaration(child);
}

bool value_reader::is_enum(std::uint64_t id) const {
  const auto node = nodes_.node(id);
  return node.isEnum() || (node.isStruct() && wire::is_proto_enum(loader_.get(id).asStruct()));
}

void value_reader::add_enum(std::uint64_t id) {
  value_type type{.kind = category::enumeration, .name = names_.flat_name(id)};
  type.display_name = names_.local_name(id);
  if (const auto node = nodes_.node(id); node.isEnum()) {
    for (const auto enumerant : node.getEnum().getEnumerants())
      type.enumerants.push_back(value_identifier(enumerant));
  } else {
    for (const auto field : loader_.get(id).asStruct().getFields())
      if (const auto number = wire::proto_number(field)) {
        type.enumerants.push_back(value_identifier(field.getProto()));
        type.numbers.push_back(*number);
      }
  }
  check_names(id, type);
  file_.types.push_back(std::move(type));
}

// First adds the structs that `id` uses, even indirectly, because the initializers of its members need them.
// Within a cycle, only those that it stores without a box can be first.
void value_reader::add_struct(std::uint64_t id) {
  const auto type = loader_.get(id).asStruct();
  if (names_.file_of(id) != file_id_ || wire::wrapped_value(type) || !visited_.insert(id).second) return;
  if (graph_.expands_forever(id))
    report_(id, "",
            "its generic arguments grow with each level of recursion, which a C++ value type cannot "
            "represent; recurse with the same arguments, or add $Troupe.zeroCopyOnly to the file");
  for (const auto kind : {edges::all, edges::in_place})
    for (const auto used : graph_.reachable_from(id, kind))
      if (!graph_.reaches(used, id, kind)) add_struct(used);

  auto added = start_type(id, category::structure);
  added.id = id;
  added.data_words = type.getProto().getStruct().getDataWordCount();
  added.pointers = type.getProto().getStruct().getPointerCount();
  added.is_proto_message = wire::is_proto_message(type);
  added.is_uncommitted = is_uncommitted(nodes_.node(file_id_));
  if (added.parameters.empty()) {
    const auto zero_copy = nodes_.qualified(names_.parent_of(id)) + "::" + names_.local_name(id);
    added.aliases.push_back({"Reader", zero_copy + "::Reader"});
    added.aliases.push_back({"Builder", zero_copy + "::Builder"});
  }
  added.has_compiled_codec = added.parameters.empty() && type.getProto().getScopeId() != 0;
  for (const auto& collection : wire::collections_of(type)) note_use(collection.value);
  read_fields(id, id, added);
  file_.types.push_back(std::move(added));
}

value_type value_reader::start_type(std::uint64_t id, category kind) {
  value_type type{.kind = kind, .name = names_.flat_name(id), .display_name = names_.local_name(id)};
  type.parameters = names_.parameters(id);
  type.constants = constants_of(id);
  for (const auto child : children_of(id)) {
    const auto node = nodes_.node(child);
    if (node.isStruct() && !is_enum(child) && wire::wrapped_value(loader_.get(child).asStruct())) continue;
    auto parameters = node.isEnum() ? std::vector<std::string>() : names_.parameters(child);
    const auto target = names_.qualified(child) + template_list(parameters);
    parameters.erase(parameters.begin(), parameters.end() - node.getParameters().size());
    type.aliases.push_back({names_.local_name(child), target, std::move(parameters)});
  }
  return type;
}

// Only constants that can be `constexpr` get a value. The others are available as Readers.
std::vector<value_constant> value_reader::constants_of(std::uint64_t scope) {
  std::vector<value_constant> constants;
  for (const auto nested : nodes_.node(scope).getNestedNodes()) {
    if (!nodes_.node(nested.getId()).isConst()) continue;
    const auto constant = loader_.get(nested.getId()).asConst();
    const auto type = constant.getType();
    if (!type.isText() && !is_scalar(type)) continue;
    note_use(type);
    auto value = literal_of(constant.getProto().getConst().getValue(), type, names_);
    if (value.starts_with("std::string(")) value.insert(std::string_view("std::string").size(), "_view");
    constants.push_back({safe_identifier(snake_case(nodes_.unqualified(nested.getId()))),
                         type.isText() ? "std::string_view" : names_.type_of(type), std::move(value)});
  }
  return constants;
}

// `id` is a struct or a group, and `owner` is the struct that stores its fields.
void value_reader::read_fields(std::uint64_t id, std::uint64_t owner, value_type& target) {
  const auto type = loader_.getUnbound(id).asStruct();
  bool has_union = false;
  for (const auto field : in_code_order(type)) {
    if (is_in_union(field)) {
      if (!std::exchange(has_union, true)) target.fields.push_back(read_union(id, owner, target));
    } else if (field.getProto().isGroup() && !wire::is_hidden(field)) {
      const auto alias = title_case(member_name(field.getProto()));
      target.aliases.push_back({alias, add_group(field, owner, "")});
      target.fields.push_back(
          {.visit_as = "group", .name = field_name(field), .type = target.aliases.back().target});
      target.fields.back().is_recursive = graph_.reaches(field.getType(), owner, edges::all);
      target.fields.back().is_secret = is_secret(field.getProto().getAnnotations());
    } else if (has_data(field)) {
      target.fields.push_back(read_slot(field, owner));
    }
  }
  if (id == owner && is_secret(type.getProto().getAnnotations()))
    for (auto& field : target.fields) field.is_secret = true;
  check_names(id, target);
}

// Each member gets a type of its own, because several members can have the same type in the schema.
value_field value_reader::read_union(std::uint64_t id, std::uint64_t owner, value_type& target) {
  const auto type = loader_.getUnbound(id).asStruct();
  value_field choice{.visit_as = "choice", .name = "which", .type = "std::variant<"};
  choice.offset = type.getProto().getStruct().getDiscriminantOffset();
  for (const auto field : type.getUnionFields()) {  // in the order of their discriminants
    const auto name = field_name(field);
    const auto suffix = std::string("_") + field.getProto().getName().cStr();
    if (field.getProto().isGroup()) {
      target.aliases.push_back({name, add_group(field, owner, name)});
    } else {
      value_type member{category::union_member, target.name + suffix, name, target.parameters};
      if (has_data(field)) member.fields.emplace_back(read_slot(field, owner)).name = "value";
      file_.types.push_back(std::move(member));
      target.aliases.push_back({name, names_.qualified(id) + suffix + template_list(target.parameters)});
    }
    choice.type += target.aliases.back().target + ", ";
    choice.is_recursive = choice.is_recursive || graph_.reaches(field.getType(), owner, edges::all);
  }
  choice.type += "::troupe::unknown_member>";
  // The time to compile a variant's copy, move or destruction grows with the square of its size.
  constexpr capnp::uint max_inline_members = 16;
  if (type.getUnionFields().size() <= max_inline_members || !target.parameters.empty()) return choice;
  file_.types.push_back({.kind = category::large_union, .name = target.name + "_Union_", .fields = {choice}});
  choice.type = names_.qualified(id) + "_Union_";
  return choice;
}

// Returns the group's C++ type. `display_name` is set only for a member of a union.
std::string value_reader::add_group(capnp::StructSchema::Field field, std::uint64_t owner,
                                    const std::string& display_name) {
  const auto id = field.getProto().getGroup().getTypeId();
  const auto type = field.getType().asStruct();
  const bool is_union = type.getUnionFields().size() > 0 && type.getNonUnionFields().size() == 0;
  auto group = start_type(id, is_union ? category::named_union : category::group);
  group.display_name = display_name;
  read_fields(id, owner, group);
  for (auto& member : group.fields)
    member.is_secret = member.is_secret || is_secret(field.getProto().getAnnotations());
  file_.types.push_back(std::move(group));
  return names_.qualified(id) + template_list(names_.parameters(id));
}

value_field value_reader::read_slot(capnp::StructSchema::Field field, std::uint64_t owner) {
  const auto slot = field.getProto().getSlot();
  const auto type = field.getType();
  note_use(type);
  value_field member{is_scalar(type) ? "scalar" : "pointer", field_name(field), names_.type_of(type)};
  member.offset = slot.getOffset();
  member.default_bits = bits_of(slot.getDefaultValue());
  member.is_secret = is_secret(field.getProto().getAnnotations());
  member.may_be_omitted = slot.getHadExplicitDefault() || wire::is_optional(field);
  member.default_bytes = pointer_bytes_of(slot.getDefaultValue());
  if (member.default_bits != 0 || member.default_bytes != 0)
    member.default_value = literal_of(slot.getDefaultValue(), type, names_);

  if (!member.default_value.empty() && graph_.reaches(type, owner, edges::all))
    report_(field.getContainingStruct().getProto().getId(), field.getProto().getName().cStr(),
            "a field through which a struct contains itself cannot have a default; remove it");
  // A member's initializer may use the struct that declares it, but no struct that is defined later. A
  // group or a union member is defined before its owner.
  const bool is_in_owner = field.getContainingStruct().getProto().getId() == owner && !is_in_union(field);
  const bool names_only_owner = graph_.named_by(type, edges::all) == std::vector{owner};
  member.is_recursive = !(is_in_owner && names_only_owner) && graph_.reaches(type, owner, edges::all);
  // C++ cannot instantiate a generic struct before all types of its cycle are complete.
  if (graph_.reaches(type, owner, is_generic_struct(type) ? edges::all : edges::in_place))
    member.type = "::troupe::box<" + member.type + ">";
  else if (wire::is_optional(field))
    member.type = "std::optional<" + member.type + ">";
  return member;
}

void value_reader::check_names(std::uint64_t id, const value_type& type) {
  auto all = type.enumerants;
  for (const auto& field : type.fields) all.push_back(field.name);
  for (const auto& alias : type.aliases) all.push_back(alias.name);
  for (const auto& constant : type.constants) all.push_back(constant.name);
  std::ranges::sort(all);
  if (const auto repeated = std::ranges::adjacent_find(all); repeated != all.end())
    report_(id, "", "two members have the C++ name " + *repeated + "; rename one of them with $Cxx.name");
}

void value_reader::note_uses_of_list(capnp::StructSchema list) {
  if (list.getProto().getIsGeneric()) return;
  note_use(list);
  for (const auto field : list.getFields()) {
    if (const auto item = wire::item_type(field)) note_use(*item);
    if (const auto details = wire::error_type(field)) note_use(*details);
  }
}

void value_reader::note_use(capnp::Type type) {
  type = innermost_type(type);
  if (const auto wrapped = wire::wrapped_value(type); wrapped && !wire::is_proto_enum(type))
    return note_use(wrapped->getType());
  if (!type.isStruct() && !type.isEnum()) return;
  const auto id = type.isEnum() ? type.asEnum().getProto().getId() : type.asStruct().getProto().getId();
  if (names_.has_value_type(id)) file_.used_files.insert(names_.file_of(id));
  if (type.isStruct())
    for (const auto argument : names_.arguments_of(type.asStruct())) note_use(argument);
}

}  // namespace troupe::capnpc
