#include "wire/schemas/type_changes.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include <capnp/any.h>
#include <capnp/schema-loader.h>
#include <kj/debug.h>

#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/retention.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/schemas/type_properties.hpp"

namespace troupe::idl_check {

namespace {

capnp::AnyStruct::Reader retention_of(capnp::StructSchema::Field field) {
  return wire::find_annotation(field.getProto().getAnnotations(), wire::retention_annotation.id)
      .value_or(capnp::schema::Value::Reader());
}

using reflection::path_of;

/// The maximum number of instantiations of one generic struct to compare. A recursive generic can have
/// infinitely many.
constexpr std::size_t max_instantiations = 1000;
/// The maximum nesting depth of Cap'n Proto groups. A malformed schema from a remote node could nest a group
/// inside itself.
constexpr std::size_t max_group_depth = 64;

/// Returns true for the unnamed struct that Cap'n Proto generates for a parameter or result list.
bool is_implicit_struct(capnp::StructSchema type) { return type.getProto().getScopeId() == 0; }

/// Returns the width of an unsigned integer type, or 0 for any other type.
unsigned unsigned_bits(capnp::Type type) {
  return type.isUInt8() ? 8 : type.isUInt16() ? 16 : type.isUInt32() ? 32 : type.isUInt64() ? 64 : 0;
}

/// Returns true if `type` is encoded exactly like the different type `other`: an enum like UInt16, or Data
/// like List(UInt8). Text does not match Data, because Text has a NUL terminator.
bool has_same_encoding(capnp::Type type, capnp::Type other) {
  return (type.isEnum() && other.isUInt16()) ||
         (type.isData() && other.isList() && other.asList().getElementType().isUInt8());
}

/// Returns the type T for which a List(T) can be compatibly changed into a list of the struct `element`, or
/// else nullopt. Cap'n Proto allows this change if the struct's first field has type T.
std::optional<capnp::Type> upgradable_value_type(capnp::StructSchema element) {
  if (element.getFields().size() == 0) return std::nullopt;
  const auto first = element.getFields()[0];
  const auto proto = first.getProto();
  if (!proto.isSlot() || proto.getSlot().getHadExplicitDefault() || first.getType().isBool())
    return std::nullopt;
  return first.getType();
}

/// Returns what a struct is in C++ and in JSON.
std::string struct_form(capnp::StructSchema type) {
  return wire::is_proto_enum(type)        ? "an enum"
         : wire::wrapped_value(type)      ? "a wrapper"
         : reflection::typed_map_of(type) ? "a map"
                                          : "a plain struct";
}

/// Returns true if two fields have the same default value. A null pointer counts as equal to an empty value.
bool has_same_default(capnp::schema::Field::Slot::Reader before, capnp::schema::Field::Slot::Reader after) {
  if (!before.getHadExplicitDefault() && !after.getHadExplicitDefault()) return true;
  const auto old_default = before.getDefaultValue(), new_default = after.getDefaultValue();
  if (old_default.which() != new_default.which()) return false;
  if (old_default.isText()) return old_default.getText() == new_default.getText();
  if (old_default.isData()) return old_default.getData() == new_default.getData();
  const auto equal = [](capnp::AnyStruct::Reader left, capnp::AnyStruct::Reader right) {
    return left.equals(right) == capnp::Equality::EQUAL;
  };
  if (old_default.isStruct())
    return equal(old_default.getStruct().getAs<capnp::AnyStruct>(),
                 new_default.getStruct().getAs<capnp::AnyStruct>());
  const auto is_empty = [](capnp::AnyPointer::Reader list) {
    return list.getAs<capnp::AnyList>().size() == 0;
  };
  return (old_default.isList() && is_empty(old_default.getList()) && is_empty(new_default.getList())) ||
         equal(old_default, new_default);
}

/// Runs Cap'n Proto's own compatibility check on two versions of a type. `SchemaLoader` performs that check
/// when it loads two schemas with the same id.
result<void> check_by_capnp(capnp::Schema before, capnp::Schema after) {
  return wire::catch_kj_errors("Cap'n Proto's compatibility check failed", [&] {
    capnp::SchemaLoader loader;
    loader.load(before.getProto());
    loader.load(after.getProto());
  });
}

/// Returns the fields that become C++ members or arguments of their own, in the order of their declaration.
/// That excludes streams, typed errors, Void fields and the members of a union.
std::vector<capnp::StructSchema::Field> value_fields(capnp::StructSchema type) {
  std::vector<capnp::StructSchema::Field> fields;
  for (const auto field : type.getNonUnionFields())
    if (!field.getType().isVoid() && !field.getType().isInterface() && !wire::is_hidden(field))
      fields.push_back(field);
  std::ranges::sort(fields, {}, [](const auto& field) { return field.getProto().getCodeOrder(); });
  return fields;
}

/// Returns the names of those `value_fields` of `type` that `other` has too.
std::vector<std::string> common_field_names(capnp::StructSchema type, capnp::StructSchema other) {
  const auto other_fields = value_fields(other);
  std::vector<std::string> names;
  for (const auto field : value_fields(type)) {
    const auto name = field.getProto().getName();
    if (std::ranges::any_of(other_fields,
                            [&](auto candidate) { return candidate.getProto().getName() == name; }))
      names.emplace_back(name.cStr());
  }
  return names;
}

/// Returns true if a caller of the generated stub may omit `parameter`, provided that it omits all later
/// ones.
bool may_be_omitted(capnp::StructSchema::Field parameter) {
  return parameter.getProto().getSlot().getHadExplicitDefault() || wire::is_optional(parameter);
}

/// Returns the number of arguments that a caller of the generated stub must pass.
std::size_t required_argument_count(capnp::StructSchema params) {
  auto fields = value_fields(params);
  while (!fields.empty() && may_be_omitted(fields.back())) fields.pop_back();
  return fields.size();
}

}  // namespace

/// A field that holds a value (a "slot" in Cap'n Proto), as opposed to a group of fields. Fields inside
/// groups are treated as fields of the enclosing struct.
struct type_changes::slot {
  std::string name;  // Includes the enclosing groups, as in "address.street".
  capnp::StructSchema::Field field;
  int union_depth = 0;  // the number of unions that enclose the field
  /// The discriminant values that the enclosing unions must have for this field to be set, keyed by the
  /// discriminant's offset. Zeros are omitted, because a union's first member is encoded like a field outside
  /// a union.
  std::map<std::uint32_t, std::uint16_t> tags;
  std::optional<std::pair<std::uint32_t, std::uint16_t>> outermost_member;  // like `tags`, but may be zero

  bool in_union() const { return union_depth > 0; }
  std::uint16_t ordinal() const { return field.getProto().getOrdinal().getExplicit(); }

  /// Returns true if both fields use some of the same bits or the same pointer.
  bool overlaps(const slot& other) const {
    const auto extent_of = [](const slot& subject) {
      const auto stored = subject.field.getProto().getSlot();
      const auto width = reflection::width_in_bits(stored.getType());
      return std::tuple(reflection::is_pointer(stored.getType()), stored.getOffset() * width,
                        (stored.getOffset() + 1ull) * width);
    };
    const auto [is_pointer, begin, end] = extent_of(*this);
    const auto [is_other_pointer, other_begin, other_end] = extent_of(other);
    return is_pointer == is_other_pointer && begin < other_end && other_begin < end;
  }

  static void collect(capnp::StructSchema schema, const slot& outer, std::size_t depth,
                      std::vector<slot>& slots) {
    KJ_REQUIRE(depth < max_group_depth, "groups are nested too deeply");
    for (const auto member : schema.getFields()) {
      const auto proto = member.getProto();
      slot inner = outer;
      inner.name.append(depth > 0 ? "." : "").append(proto.getName().cStr());
      inner.field = member;
      if (const auto tag = proto.getDiscriminantValue(); tag != capnp::schema::Field::NO_DISCRIMINANT) {
        const auto offset = schema.getProto().getStruct().getDiscriminantOffset();
        if (inner.union_depth++ == 0) inner.outermost_member.emplace(offset, tag);
        if (tag != 0) inner.tags.emplace(offset, tag);
      }
      if (proto.isGroup())
        collect(member.getType().asStruct(), inner, depth + 1, slots);
      else
        slots.push_back(std::move(inner));
    }
  }

  /// Returns this field's counterpart in the other version of the struct, or null. `own` lists the fields of
  /// this version, and `other` those of the other version. Fields are matched by name. Failing that, a field
  /// in `other` with the same ordinal counts as a rename, unless its name also occurs in `own`.
  const slot* find_counterpart(const std::vector<slot>& own, const std::vector<slot>& other) const {
    for (const auto& candidate : other)
      if (candidate.name == name) return &candidate;
    for (const auto& candidate : other)
      if (candidate.ordinal() == ordinal() && std::ranges::count(own, candidate.name, &slot::name) == 0)
        return &candidate;
    return nullptr;
  }
};

std::string type_changes::struct_pair::location_of(const std::string& field) const {
  return is_implicit_struct(before) ? list_prefix + "(" + field + ")"
                                    : path_of(before) + (field.empty() ? "" : ".") + field;
}

// --- Traversal ----------------------------------------------------------------------------------------

void type_changes::compare_method(const std::string& name, const method_types& before,
                                  const method_types& after) {
  for (const auto& structs :
       {struct_pair{before.params, after.params, {old_callers, new_callers}, name},
        struct_pair{before.results, after.results, {new_callers, old_callers}, name + " -> "}}) {
    if (!is_implicit_struct(structs.before) || !is_implicit_struct(structs.after))
      compare_names(name, structs.before, structs.after);
    enqueue(structs);
  }
  // The generated handler and stub take the parameters one by one, and return nothing, the only result or a
  // struct. That struct can grow.
  if (is_implicit_struct(before.params) && is_implicit_struct(after.params) &&
      required_argument_count(after.params) > required_argument_count(before.params))
    add(breaks::source, name,
        "the stub requires more arguments; put new parameters last and give them a default");
  const auto old_count = value_fields(before.results).size(), new_count = value_fields(after.results).size();
  if (is_implicit_struct(before.results) && is_implicit_struct(after.results) && old_count < 2 &&
      new_count > old_count)
    add(breaks::source, name,
        std::string("the handler and the stub now return ") + (new_count == 1 ? "a value" : "a struct"));
  compare_pending();
}

void type_changes::compare_stored(capnp::StructSchema before, capnp::StructSchema after) {
  enqueue({before, after, {stored_data, stored_data}});
  compare_pending();
}

void type_changes::compare_unused_structs(const std::vector<capnp::StructSchema>& before,
                                          const std::vector<capnp::StructSchema>& after) {
  for (const auto old_struct : before) {
    const auto id = old_struct.getProto().getId();
    if (seen_.contains(id)) continue;
    auto new_struct = std::find_if(after.begin(), after.end(),
                                   [&](auto candidate) { return candidate.getProto().getId() == id; });
    if (new_struct == after.end()) new_struct = std::ranges::find(after, path_of(old_struct), path_of);
    if (new_struct == after.end()) {
      add(breaks::source, path_of(old_struct), "removed or renamed");
    } else {
      compare_names(path_of(old_struct), old_struct, *new_struct);
      enqueue({old_struct, *new_struct, {stored_data, stored_data}});
    }
  }
  compare_pending();
}

void type_changes::enqueue(struct_pair structs) {
  auto& uses = seen_[structs.before.getProto().getId()];
  if (uses.size() < max_instantiations &&
      uses.emplace(structs.before.hashCode(), structs.after.hashCode(), structs.direction.old_writes).second)
    pending_.push_back(std::move(structs));
}

void type_changes::compare_pending() {
  for (; !pending_.empty(); pending_.pop_front()) {
    const auto& structs = pending_.front();
    if (wire::is_proto_enum(structs.before) && wire::is_proto_enum(structs.after)) {
      compare_proto_enums(structs);
      continue;
    }
    const auto previous_count = changes_.size();
    compare_structs(structs);
    if (changes_.size() > previous_count) continue;
    if (const auto compatible = check_by_capnp(structs.before, structs.after); !compatible)
      changes_.push_back(
          {breaks::wire, structs.direction.either(), structs.location_of(""), compatible.error().message});
  }
}

// --- Compatibility rules ------------------------------------------------------------------------------

void type_changes::add_rewrite_hazard(data_flow direction, const std::string& location,
                                      const std::string& description) {
  if (direction.old_writes == stored_data)
    changes_.push_back({breaks::wire, stored_data, location,
                        description + ", so old programs would damage new values; add a new field instead"});
}

void type_changes::compare_names(const std::string& location, capnp::Schema before, capnp::Schema after) {
  if (path_of(before) != path_of(after))
    add(breaks::source, location, "type " + describe_change(path_of(before), path_of(after)));
  else if (before.getProto().getId() != after.getProto().getId() && !before.getProto().isInterface())
    add(breaks::nothing, path_of(before), "type id changed");
}

void type_changes::compare_structs(const struct_pair& structs) {
  if (const auto old_form = struct_form(structs.before), new_form = struct_form(structs.after);
      old_form != new_form) {
    add_rewrite_hazard(structs.direction, structs.location_of(""), describe_change(old_form, new_form));
    add(breaks::source, structs.location_of(""),
        describe_change(old_form, new_form) + ", which changes its JSON");
  }
  if (common_field_names(structs.before, structs.after) != common_field_names(structs.after, structs.before))
    add(breaks::source, structs.location_of(""),
        "reordered, which changes the order of arguments and initializers in C++");
  std::vector<slot> before, after;
  slot::collect(structs.before, {}, 0, before);
  slot::collect(structs.after, {}, 0, after);
  for (const auto& old_slot : before) {
    const auto location = structs.location_of(old_slot.name);
    const auto is_added_in_place = [&](const slot& other) {
      return other.overlaps(old_slot) && other.find_counterpart(after, before) == nullptr;
    };
    if (const auto* new_slot = old_slot.find_counterpart(before, after))
      compare_slots(location, old_slot, *new_slot, structs.direction);
    else if (wire::item_type(old_slot.field))
      changes_.push_back(
          {breaks::wire, all_callers, location,
           "stream removed, which changes how the method is called; add a new method instead"});
    else if (const auto heir = std::ranges::find_if(after, is_added_in_place); heir != after.end())
      changes_.push_back({breaks::wire, structs.direction.either(), location,
                          "removed, and " + heir->name + " is stored in its place; keep the field"});
    else if (old_slot.in_union())
      add_removal(structs.direction.old_writes, location,
                  "removed, but old programs still set it; keep the field");
    else
      add_removal(structs.direction.new_writes, location,
                  "removed, but old programs still read it; keep the field");
  }
  for (const auto& new_slot : after) {
    if (new_slot.find_counterpart(after, before) != nullptr) continue;
    const auto location = structs.location_of(new_slot.name);
    // An old program that switches to this member does not know that it must reset the new field.
    if (new_slot.in_union() &&
        std::ranges::count(before, new_slot.outermost_member, &slot::outermost_member) > 0)
      add_rewrite_hazard(structs.direction, location, "added to a group in a union");
    if (wire::item_type(new_slot.field))
      changes_.push_back({breaks::wire, all_callers, location,
                          "stream added, which changes how the method is called; add a new method instead"});
    else if (wire::error_type(new_slot.field))
      add(breaks::nothing, location, "error type added; old callers receive only the code and the message");
    else
      add(breaks::nothing, location,
          new_slot.in_union() ? "added to a union; set it only after all readers are upgraded"
                              : "added; it has its default value in messages from old programs");
  }
}

void type_changes::compare_slots(const std::string& location, const slot& before, const slot& after,
                                 data_flow direction) {
  const auto add_wire_break = [&](party affects, const std::string& description) {
    changes_.push_back({breaks::wire, affects, location, description});
  };
  const auto old_slot = before.field.getProto().getSlot(), new_slot = after.field.getProto().getSlot();
  const auto old_type = before.field.getType(), new_type = after.field.getType();
  if (wire::is_hidden(before.field) != wire::is_hidden(after.field))
    return changes_.push_back(wire::is_hidden(after.field)
                                  ? change{breaks::source, no_party, location,
                                           "removed from the .proto file; its ordinal stays reserved"}
                                  : change{breaks::nothing, no_party, location,
                                           "added to the .proto file again, as " + after.name});
  if (before.name != after.name) add(breaks::source, location, "renamed to " + after.name);
  if (old_type.which() == new_type.which() && reflection::is_secret(before.field) &&
      !reflection::is_secret(after.field))
    changes_.push_back(
        {breaks::behaviour, no_party, location, "no longer marked as secret: logs can contain its value"});
  if (retention_of(before.field) != retention_of(after.field)) {
    const bool is_lower = wire::lowers_retention(before.field, after.field);
    add(is_lower ? breaks::behaviour : breaks::nothing, location,
        is_lower ? "retention has a lower or new limit, which deletes stored items"
                 : "retention changed, but no limit is lower");
  }
  if (before.tags != after.tags)
    return add_wire_break(direction.either(), "moved into, out of, or within a union");
  if (before.union_depth != after.union_depth)
    add_rewrite_hazard(direction, location, "moved into or out of a union");
  if (before.in_union() != after.in_union())
    add(breaks::source, location, "moved into or out of a union, which is a std::variant in C++");
  if (!compare_types(location, old_type, new_type, direction)) {
    const auto type_change =
        describe_change(reflection::type_name(old_type), reflection::type_name(new_type));
    const auto old_bits = unsigned_bits(old_type), new_bits = unsigned_bits(new_type);
    if (old_bits > 0 && new_bits > 0 && old_slot.getOffset() * old_bits == new_slot.getOffset() * new_bits &&
        has_same_default(old_slot, new_slot))
      return add_wire_break(new_bits > old_bits ? direction.new_writes : direction.old_writes,
                            type_change + ": large values are truncated");
    return add_wire_break(direction.either(),
                          type_change + "; add a new field instead" +
                              (before.ordinal() != after.ordinal() ? ", with another name" : ""));
  }
  if (old_slot.getOffset() != new_slot.getOffset())
    return add_wire_break(direction.either(),
                          before.ordinal() != after.ordinal()
                              ? describe_renumbering(before.ordinal(), after.ordinal())
                              : "offset in the encoded struct changed, because an earlier field changed");
  if (const bool is_optional = reflection::may_be_absent(after.field);
      is_optional != reflection::may_be_absent(before.field))
    changes_.push_back(
        {breaks::behaviour, direction.either(), location,
         std::string(is_optional ? "now optional: old" : "no longer optional: new") +
             " programs do not distinguish absent from zero or empty; add a new field instead"});
  if (before.ordinal() != after.ordinal())
    add(breaks::nothing, location, "ordinal changed, but the offset is the same");
  if (!has_same_default(old_slot, new_slot))
    add_wire_break(
        direction.either(),
        "default value changed: values are encoded relative to the default, so they will be misread");
}

bool type_changes::compare_types(const std::string& location, capnp::Type before, capnp::Type after,
                                 data_flow direction) {
  const auto add_source_break = [&] {
    add(breaks::source, location,
        describe_change(reflection::type_name(before), reflection::type_name(after)));
    return true;
  };
  if (before.which() != after.which())
    return (has_same_encoding(before, after) || has_same_encoding(after, before)) && add_source_break();
  // Look inside maps and wrappers here, so that a change is reported at the field that uses them.
  const auto compare_parts = [&](capnp::StructSchema::Field old_part, capnp::StructSchema::Field new_part) {
    return compare_types(location, old_part.getType(), new_part.getType(), direction);
  };
  if (const auto old_map = wire::map_of(before), new_map = wire::map_of(after); old_map && new_map)
    return compare_parts(old_map->key, new_map->key) && compare_parts(old_map->value, new_map->value);
  if (const auto old_value = wire::wrapped_value(before), new_value = wire::wrapped_value(after);
      old_value && new_value && !compare_parts(*old_value, *new_value))
    return false;
  if (before.isStruct()) {
    compare_names(location, before.asStruct(), after.asStruct());
    enqueue({before.asStruct(), after.asStruct(), direction});
  } else if (before.isEnum()) {
    compare_names(location, before.asEnum(), after.asEnum());
    compare_enums(before.asEnum(), after.asEnum(), direction);
  } else if (before.isList()) {
    const auto old_element = before.asList().getElementType(), new_element = after.asList().getElementType();
    if (old_element.isStruct() == new_element.isStruct())
      return compare_types(location, old_element, new_element, direction);
    if (old_element.isStruct()) {
      const auto kept_type = upgradable_value_type(old_element.asStruct());
      if (!kept_type || !compare_types(location, *kept_type, new_element, direction)) return false;
      add_removal(direction.either(), location,
                  describe_change(reflection::type_name(before), reflection::type_name(after)) +
                      "; add a new field instead");
      return true;
    }
    if (direction.old_writes == stored_data) return false;  // an old program would drop the new fields
    const auto value_type = upgradable_value_type(new_element.asStruct());
    return value_type && compare_types(location, old_element, *value_type, direction) && add_source_break();
  } else if (before.isInterface()) {
    const auto old_interface = before.asInterface(), new_interface = after.asInterface();
    if (old_interface.getProto().getId() != new_interface.getProto().getId()) return false;
    const auto id = old_interface.getProto().getId();
    for (capnp::uint i = 0; i < old_interface.getProto().getParameters().size(); ++i)
      if (!compare_types(location, old_interface.getBrandArgumentsAtScope(id)[i],
                         new_interface.getBrandArgumentsAtScope(id)[i], direction))
        return false;
  }
  return true;
}

void type_changes::compare_enums(capnp::EnumSchema before, capnp::EnumSchema after, data_flow direction) {
  const auto names_of = [](capnp::EnumSchema schema) {
    std::vector<std::string> names;
    for (const auto enumerant : schema.getEnumerants())
      names.emplace_back(enumerant.getProto().getName().cStr());
    return names;
  };
  const auto ordinal_in = [](const std::vector<std::string>& names, const std::string& name) {
    return static_cast<unsigned>(std::find(names.begin(), names.end(), name) - names.begin());
  };
  const auto old_names = names_of(before), new_names = names_of(after);
  const auto is_new = [&](std::size_t i) {
    return i < new_names.size() && ordinal_in(old_names, new_names[i]) == old_names.size();
  };
  const auto prefix = path_of(before) + ".";
  for (unsigned i = 0; i < old_names.size(); ++i) {
    if (const auto new_ordinal = ordinal_in(new_names, old_names[i]); new_ordinal < new_names.size()) {
      if (new_ordinal != i)
        changes_.push_back(
            {breaks::wire, direction.either(), prefix + old_names[i], describe_renumbering(i, new_ordinal)});
      const std::string old_json(reflection::json_name(before.getEnumerants()[i].getProto())),
          new_json(reflection::json_name(after.getEnumerants()[new_ordinal].getProto()));
      if (old_json != new_json)
        add(breaks::source, prefix + old_names[i],
            "JSON name " + describe_change(old_json, new_json) + "; keep it with $Json.name");
    } else if (is_new(i)) {
      add(breaks::source, prefix + old_names[i], "renamed to " + new_names[i]);
    } else {
      add_removal(direction.old_writes, prefix + old_names[i],
                  "removed, but old programs still set it; keep the enumerant");
    }
  }
  for (auto i = old_names.size(); i < new_names.size(); ++i)
    if (is_new(i))
      add(breaks::nothing, prefix + new_names[i], "added; set it only after all readers are upgraded");
}

void type_changes::compare_proto_enums(const struct_pair& enums) {
  for (const auto old_value : enums.before.getFields()) {
    const auto name = old_value.getProto().getName();
    const auto location = enums.location_of(name.cStr());
    const auto old_number = wire::proto_number(old_value).value_or(0);
    KJ_IF_MAYBE (new_value, enums.after.findFieldByName(name)) {
      if (const auto new_number = wire::proto_number(*new_value).value_or(0); new_number != old_number)
        changes_.push_back(
            {breaks::wire, enums.direction.either(), location,
             "number " + describe_change(std::to_string(old_number), std::to_string(new_number))});
    } else {
      add(breaks::source, location, "removed or renamed");
    }
  }
}

}  // namespace troupe::idl_check
