#include "reflection/schema_union.hpp"

#include <tuple>

#include <capnp/schema-loader.h>

#include "reflection/json_mapping.hpp"
#include "wire/annotations.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

using capnp::schema::Field;
using capnp::schema::Node;

auto annotation_on(auto declaration, const wire::known_annotation& annotation) {
  return wire::find_annotation(declaration.getAnnotations(), annotation.id);
}

std::string_view descriptors_in(Node::Reader interface) {
  const auto value = annotation_on(interface, wire::proto_descriptors_annotation);
  return value && value->isData() ? wire::bytes_of(value->getData()) : "";
}

std::optional<std::int32_t> number_in(Field::Reader field) {
  const auto value = annotation_on(field, wire::proto_number_annotation);
  return value && value->isInt32() ? std::optional(value->getInt32()) : std::nullopt;
}

std::string name_in_file(Node::Reader type) {
  const auto name = wire::text_of(type.getDisplayName());
  return name.substr(name.rfind(':') + 1);
}

std::tuple<unsigned, unsigned, unsigned> extent_of(Node::Reader type) {
  if (type.isEnum()) return {type.getEnum().getEnumerants().size(), 0, 0};
  if (type.isInterface())
    return {type.getInterface().getMethods().size(), type.getInterface().getSuperclasses().size(), 0};
  return {type.getStruct().getFields().size(), type.getStruct().getDataWordCount(),
          type.getStruct().getPointerCount()};
}

bool are_wire_compatible(Node::Reader first, Node::Reader second) {
  capnp::SchemaLoader loader;
  return kj::runCatchingExceptions([&] { loader.load(first), loader.load(second); }) == nullptr;
}

std::string_view external_name_of(Field::Reader field) { return json_name(field); }
std::string_view external_name_of(capnp::schema::Enumerant::Reader enumerant) { return json_name(enumerant); }
std::string_view external_name_of(capnp::schema::Method::Reader method) {
  return wire::view_of(method.getName());
}

/// Returns true if a field is a group in only one version, which changes the form of its JSON.
bool has_regrouped_field(Node::Reader older, Node::Reader newer) {
  if (!older.isStruct()) return false;
  const auto old_fields = older.getStruct().getFields(), new_fields = newer.getStruct().getFields();
  for (unsigned i = 0; i < std::min(old_fields.size(), new_fields.size()); ++i)
    if (old_fields[i].which() != new_fields[i].which()) return true;
  return false;
}

/// Gives the fields, enumerants or methods that both versions have their older form. Returns the first name
/// that differs, or an empty string.
std::string keep_older_members(auto merged, auto older, auto newer) {
  std::string renamed;
  for (unsigned i = 0; i < std::min(older.size(), newer.size()); ++i) {
    const bool was_removed = wire::is_removed(older[i].getAnnotations());
    const auto kept = was_removed ? newer[i] : older[i];
    merged[i].setName(kept.getName());
    merged[i].setAnnotations(kept.getAnnotations());
    if constexpr (requires { kept.getSlot(); }) {
      if (kept.isSlot()) merged[i].getSlot().setType(kept.getSlot().getType());
      if (kept.isSlot()) merged[i].getSlot().setDefaultValue(kept.getSlot().getDefaultValue());
    }
    if (renamed.empty() && external_name_of(kept) != external_name_of(newer[i]) &&
        !wire::is_removed(newer[i].getAnnotations()))
      renamed = external_name_of(kept);
  }
  return renamed;
}

/// Copies `member` into a list of fields or methods.
auto set_member(auto list, unsigned index, auto member) {
  list.setWithCaveats(index, member);
  list[index].setCodeOrder(static_cast<std::uint16_t>(index));
  return list[index];
}

}  // namespace

schema_union::schema_union(capnp::InterfaceSchema first, std::set<std::string>& conflicts)
    : interface_id_(first.getProto().getId()), nodes_(nodes_of(first)), conflicts_(conflicts) {}

schema_union::node_map schema_union::nodes_of(capnp::InterfaceSchema version) {
  node_map by_id;
  for (const auto& type : schema_nodes(version)) by_id.emplace(type.getProto().getId(), type.getProto());
  return by_id;
}

std::vector<Node::Reader> schema_union::nodes() const {
  std::vector<node> all;
  for (const auto& entry : nodes_) all.push_back(entry.second);
  return all;
}

Node::Builder schema_union::copy_as(std::uint64_t id, node source) {
  auto copy = copies_.emplace_back(arena_.getOrphanage().newOrphanCopy(source)).get();
  copy.setId(id);
  nodes_[id] = copy.asReader();
  return copy;
}

void schema_union::add(capnp::InterfaceSchema version) {
  const bool is_imported = !descriptors_in(version.getProto()).empty();
  if (version.getProto().getId() != interface_id_ ||
      is_imported == descriptors_in(nodes_.at(interface_id_)).empty())
    return void(conflicts_.insert("the replicas have different interfaces"));
  const auto source = nodes_of(version);
  for (const auto& [id, other] : source) {
    // The ids of oneofs and parameter lists depend on ordinals, so these are copied with their users.
    const bool is_imported_struct = is_imported && other.isStruct();
    if (is_imported_struct && (other.getStruct().getIsGroup() || other.getScopeId() == 0)) continue;
    if (is_imported_struct && (annotation_on(other, wire::proto_name_annotation) ||
                               annotation_on(other, wire::proto_enum_annotation)))
      add_imported_fields(other, source);
    else if (is_imported && id == interface_id_)
      add_imported_methods(other, source);
    else if (!nodes_.emplace(id, other).second)
      add_written(other);
  }
}

void schema_union::add_written(node newer) {
  const auto older = nodes_.at(newer.getId());
  if (capnp::AnyStruct::Reader(older).equals(newer) == capnp::Equality::EQUAL) return;
  if (!are_wire_compatible(older, newer) || has_regrouped_field(older, newer))
    return void(conflicts_.insert("clients see only the older version of " + name_in_file(older)));
  auto merged = copy_as(older.getId(), extent_of(newer) > extent_of(older) ? newer : older);
  merged.setDisplayName(older.getDisplayName());
  merged.setDisplayNamePrefixLength(older.getDisplayNamePrefixLength());
  merged.setAnnotations(older.getAnnotations());
  const auto renamed =
      older.isStruct() ? keep_older_members(merged.getStruct().getFields(), older.getStruct().getFields(),
                                            newer.getStruct().getFields())
      : older.isEnum()
          ? keep_older_members(merged.getEnum().getEnumerants(), older.getEnum().getEnumerants(),
                               newer.getEnum().getEnumerants())
          : keep_older_members(merged.getInterface().getMethods(), older.getInterface().getMethods(),
                               newer.getInterface().getMethods());
  if (!renamed.empty()) report_renamed(older, renamed);
}

void schema_union::report_renamed(node type, std::string_view name) {
  conflicts_.insert(name_in_file(type) + "." + std::string(name) +
                    " has another name in a newer version, which clients see once the older one is gone");
}

// --- Imported schemas ----------------------------------------------------------------------------------

std::vector<schema_union::imported_field> schema_union::fields_of(node type, const node_map& source) {
  std::vector<imported_field> fields;
  for (const auto field : type.getStruct().getFields()) {
    if (field.isSlot()) fields.push_back({field});
    if (!field.isGroup() || !source.contains(field.getGroup().getTypeId())) continue;
    const auto oneof = source.at(field.getGroup().getTypeId());
    for (const auto member : oneof.getStruct().getFields())
      if (member.isSlot() && number_in(member)) fields.push_back({member, field, oneof});
  }
  std::erase_if(fields, [](const auto& entry) { return wire::is_removed(entry.field.getAnnotations()); });
  return fields;
}

bool schema_union::can_hold(const imported_field& wide, const imported_field& narrow,
                            const node_map& source) const {
  using kind = capnp::schema::Type;
  const auto shape_of = [&](const imported_field& entry) {
    auto type = entry.field.getSlot().getType();
    const bool is_repeated = type.isList();
    if (is_repeated) type = type.getList().getElementType();
    std::string message;  // distinguishes messages and maps, but not enums, which can hold any number
    if (type.isStruct()) {
      const auto id = type.getStruct().getTypeId();
      const auto named = source.contains(id) ? source.at(id) : nodes_.at(id);
      if (annotation_on(named, wire::wrapper_annotation) && named.getStruct().getFields().size() == 1)
        type = named.getStruct().getFields()[0].getSlot().getType();
      else if (!annotation_on(named, wire::proto_enum_annotation))
        message = wire::bytes_of(capnp::canonicalize(type).asBytes());
    }
    const auto encoding =
        wire::text_annotation(entry.field.getAnnotations(), wire::proto_encoding_annotation.id);
    return std::pair(type.which(),
                     std::tuple(encoding, is_repeated, wire::view_of(entry.oneof.getName()), message,
                                wire::text_annotation(entry.field.getAnnotations(),
                                                      wire::proto_key_encoding_annotation.id)));
  };
  const auto [wide_kind, wide_form] = shape_of(wide);
  const auto [narrow_kind, narrow_form] = shape_of(narrow);
  const bool is_wider = (wide_kind == kind::INT64 && narrow_kind == kind::INT32) ||
                        (wide_kind == kind::UINT64 && narrow_kind == kind::UINT32);
  return wide_form == narrow_form &&
         (wide_kind == narrow_kind || (is_wider && std::get<0>(wide_form) != "fixed")) &&
         (annotation_on(wide.field, wire::optional_annotation) ||
          !annotation_on(narrow.field, wire::optional_annotation));
}

void schema_union::add_imported_fields(node other, const node_map& source) {
  if (!nodes_.contains(other.getId())) return lay_out(other, fields_of(other, source));
  const auto kept = nodes_.at(other.getId());
  auto fields = fields_of(kept, nodes_);
  std::set<std::string_view> names;
  std::map<std::optional<std::int32_t>, std::size_t> by_number;
  for (std::size_t i = 0; i < fields.size(); ++i) {
    names.insert(json_name(fields[i].field));
    by_number[number_in(fields[i].field)] = i;
  }
  bool has_changed = false;
  for (const auto& entry : fields_of(other, source)) {
    const auto known = by_number.find(number_in(entry.field));
    if (known == by_number.end()) {
      if (!names.contains(json_name(entry.field))) fields.push_back(entry), has_changed = true;
      continue;
    }
    auto& current = fields[known->second];
    if (json_name(current.field) != json_name(entry.field))
      report_renamed(kept, json_name(current.field));
    else if (!can_hold(current, entry, source) && can_hold(entry, current, source))
      current = entry, has_changed = true;
  }
  if (has_changed) lay_out(kept, fields);
}

/// Gives each field a word or a pointer of its own.
void schema_union::lay_out(node type, const std::vector<imported_field>& fields) {
  std::erase_if(nodes_, [&](const auto& entry) {
    return entry.second.getScopeId() == type.getId() && entry.second.isStruct() &&
           entry.second.getStruct().getIsGroup();
  });
  std::uint16_t words = 0, pointers = 0, ordinal = 0;
  const auto place = [&](Field::Builder field) {
    field.getOrdinal().setExplicit(ordinal++);
    const auto slot_type = field.getSlot().getType().asReader();
    if (is_pointer(slot_type)) return field.getSlot().setOffset(pointers++);
    if (!slot_type.isVoid())
      field.getSlot().setOffset(static_cast<std::uint32_t>(words++ * (64 / width_in_bits(slot_type))));
  };
  std::map<std::string_view, std::vector<imported_field>> by_oneof{{"", {}}};
  for (const auto& entry : fields) by_oneof[wire::view_of(entry.oneof.getName())].push_back(entry);
  const auto plain = std::move(by_oneof.extract("").mapped());
  std::vector scopes{copy_as(type.getId(), type).getStruct()};
  auto list = scopes.front().initFields(static_cast<unsigned>(plain.size() + by_oneof.size()));
  unsigned index = 0;
  for (const auto& entry : plain) place(set_member(list, index++, entry.field));
  for (const auto& [name, members] : by_oneof) {
    const auto unset = members.front().oneof_node.getStruct().getFields()[0];
    set_member(list, index++, members.front().oneof).getGroup().setTypeId(next_id_);
    auto group = scopes.emplace_back(copy_as(next_id_++, members.front().oneof_node).getStruct());
    group.setDiscriminantOffset(4u * words++);
    group.setDiscriminantCount(static_cast<std::uint16_t>(members.size() + 1));
    auto choices = group.initFields(group.getDiscriminantCount());
    for (unsigned i = 0; i < choices.size(); ++i) {
      place(set_member(choices, i, i == 0 ? unset : members[i - 1].field));
      choices[i].setDiscriminantValue(static_cast<std::uint16_t>(i));
    }
  }
  for (auto scope : scopes) scope.setDataWordCount(words), scope.setPointerCount(pointers);
}

void schema_union::add_imported_methods(node other, const node_map& source) {
  const auto kept = nodes_.at(interface_id_);
  std::set<std::string_view> names;
  std::vector<capnp::schema::Method::Reader> methods;
  const auto add_methods_of = [&](node interface) {
    for (const auto method : interface.getInterface().getMethods()) {
      if (wire::is_removed(method.getAnnotations())) continue;
      if (names.insert(wire::view_of(method.getName())).second) methods.push_back(method);
    }
    return methods.size();
  };
  const auto kept_count = add_methods_of(kept);
  add_methods_of(other);
  const auto copy_list = [&](std::uint64_t id) {
    return source.contains(id) && source.at(id).getScopeId() == 0 ? copy_as(next_id_++, source.at(id)).getId()
                                                                  : id;
  };
  auto merged = copy_as(interface_id_, kept);
  auto list = merged.getInterface().initMethods(static_cast<unsigned>(methods.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    auto method = set_member(list, i, methods[i]);
    if (i < kept_count) continue;
    method.setParamStructType(copy_list(method.getParamStructType()));
    method.setResultStructType(copy_list(method.getResultStructType()));
  }
  if (descriptors_in(kept) == descriptors_in(other)) return;
  // Concatenated protobuf messages are one message, which here lists each file once for each version.
  const auto descriptors = std::string(descriptors_in(kept)).append(descriptors_in(other));
  for (auto annotation : merged.getAnnotations())
    if (annotation.getId() == wire::proto_descriptors_annotation.id)
      annotation.getValue().setData(wire::data_of(descriptors));
}

}  // namespace troupe::reflection
