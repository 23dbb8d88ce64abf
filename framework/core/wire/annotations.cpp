#include "wire/annotations.hpp"

#include <algorithm>
#include <initializer_list>

#include "base/rpc/annotation_table.hpp"
#include "wire/text.hpp"

namespace troupe::wire {

namespace {

namespace schema = capnp::schema;

/// Converts a Cap'n Proto annotation value. Returns nullopt for types that no method annotation uses.
std::optional<rpc::annotation_value> to_annotation_value(schema::Value::Reader raw_value) {
  switch (raw_value.which()) {
    case schema::Value::BOOL:
      return raw_value.getBool();
    case schema::Value::ENUM:
      return std::int64_t{raw_value.getEnum()};
    case schema::Value::INT8:
      return std::int64_t{raw_value.getInt8()};
    case schema::Value::INT16:
      return std::int64_t{raw_value.getInt16()};
    case schema::Value::INT32:
      return std::int64_t{raw_value.getInt32()};
    case schema::Value::INT64:
      return raw_value.getInt64();
    case schema::Value::UINT8:
      return std::int64_t{raw_value.getUint8()};
    case schema::Value::UINT16:
      return std::int64_t{raw_value.getUint16()};
    case schema::Value::UINT32:
      return std::int64_t{raw_value.getUint32()};
    case schema::Value::TEXT:
      return view_of(raw_value.getText());
    default:
      return std::nullopt;
  }
}

std::string qualified_name(std::string_view annotation) { return "$Troupe." + std::string(annotation); }

/// Overwrites `traits` with the values that `annotations` declares, and appends any errors to `errors`.
void apply_annotations(annotation_list annotations, rpc::method_traits& traits,
                       std::vector<std::string>& errors) {
  for (const auto& trait : rpc::declared_traits()) {
    const auto raw_value = find_annotation(annotations, trait.annotation);
    if (!raw_value) continue;
    if (is_repeated(annotations, trait.annotation))
      errors.push_back(qualified_name(trait.name) + " is specified more than once; remove the duplicate");
    const auto value = to_annotation_value(*raw_value);
    const auto status =
        value ? trait.read(*value, traits)
              : error{code::invalid_argument, "the value has a type that method annotations do not support"};
    if (!status) errors.push_back(qualified_name(trait.name) + ": " + status.error().message);
  }
}

/// Returns the `T` of a field of type `Marker(T, ...)`, where `Marker` is the interface with the id
/// `marker_id`.
std::optional<capnp::Type> marker_argument(capnp::StructSchema::Field field, std::uint64_t marker_id) {
  if (!field.getType().isInterface()) return std::nullopt;
  const auto marker = field.getType().asInterface();
  if (marker.getProto().getId() != marker_id) return std::nullopt;
  const auto arguments = marker.getBrandArgumentsAtScope(marker_id);
  return arguments.size() == (marker_id == state_map_id ? 2 : 1) ? std::optional(arguments[0]) : std::nullopt;
}

/// Returns true if `type` consists of exactly these fields, and has no groups, unions or default values.
bool has_only_fields(capnp::StructSchema type, std::initializer_list<std::string_view> names) {
  const auto layout = type.getProto().getStruct();
  const auto matches = [](std::string_view name, schema::Field::Reader field) {
    return view_of(field.getName()) == name && field.isSlot() && !field.getSlot().getHadExplicitDefault();
  };
  const auto fields = layout.getFields();
  return !layout.getIsGroup() && layout.getDiscriminantCount() == 0 && fields.size() == names.size() &&
         std::equal(names.begin(), names.end(), fields.begin(), matches);
}

}  // namespace

std::optional<schema::Value::Reader> find_annotation(annotation_list annotations, std::uint64_t id) {
  for (const auto annotation : annotations)
    if (annotation.getId() == id) return annotation.getValue();
  return std::nullopt;
}

std::optional<std::string_view> text_annotation(annotation_list annotations, std::uint64_t id) {
  const auto raw_value = find_annotation(annotations, id);
  if (!raw_value || !raw_value->isText()) return std::nullopt;
  return view_of(raw_value->getText());
}

bool is_repeated(annotation_list annotations, std::uint64_t id) {
  return std::count_if(annotations.begin(), annotations.end(),
                       [id](const auto annotation) { return annotation.getId() == id; }) > 1;
}

std::string_view declared_policy(annotation_list interface_annotations) {
  if (find_annotation(interface_annotations, virtual_annotation.id)) return rpc::owner_policy;
  return text_annotation(interface_annotations, policy_annotation.id).value_or("");
}

std::optional<capnp::Type> item_type(capnp::StructSchema::Field field) {
  return marker_argument(field, stream_id);
}

std::optional<capnp::StructSchema> error_type(capnp::StructSchema::Field field) {
  const auto type = marker_argument(field, error_id);
  return type && type->isStruct() ? std::optional(type->asStruct()) : std::nullopt;
}

std::optional<capnp::StructSchema> declared_error_type(capnp::StructSchema results) {
  for (const auto field : results.getFields())
    if (const auto type = error_type(field)) return type;
  return std::nullopt;
}

bool is_optional(capnp::StructSchema::Field field) {
  return find_annotation(field.getProto().getAnnotations(), optional_annotation.id).has_value();
}

std::optional<capnp::StructSchema::Field> wrapped_value(capnp::Type type) {
  if (!type.isStruct()) return std::nullopt;
  const auto wrapper = type.asStruct();
  if (is_proto_enum(type)) return wrapper.getFields()[0];
  if (!find_annotation(wrapper.getProto().getAnnotations(), wrapper_annotation.id)) return std::nullopt;
  if (!has_only_fields(wrapper, {"value"})) return std::nullopt;
  const auto field = wrapper.getFields()[0];
  const auto kind = field.getType().which();
  const bool is_scalar = (kind >= capnp::schema::Type::BOOL && kind <= capnp::schema::Type::FLOAT64) ||
                         kind == capnp::schema::Type::ENUM;
  return is_scalar ? std::optional(field) : std::nullopt;
}

bool is_proto_enum(capnp::Type type) {
  if (!type.isStruct()) return false;
  const auto node = type.asStruct().getProto();
  if (!find_annotation(node.getAnnotations(), proto_enum_annotation.id)) return false;
  const auto layout = node.getStruct();
  if (layout.getIsGroup() || layout.getDiscriminantCount() > 0 || layout.getFields().size() == 0)
    return false;
  const auto number = layout.getFields()[0];
  return number.isSlot() && number.getSlot().getType().isInt32() && !number.getSlot().getHadExplicitDefault();
}

std::optional<std::int32_t> proto_number(capnp::StructSchema::Field field) {
  const auto number = find_annotation(field.getProto().getAnnotations(), proto_number_annotation.id);
  return number && number->isInt32() ? std::optional(number->getInt32()) : std::nullopt;
}

bool is_removed(annotation_list annotations) {
  return find_annotation(annotations, proto_removed_annotation.id).has_value();
}

bool is_hidden(capnp::StructSchema::Field field) {
  if (!field.getProto().hasAnnotations()) return false;
  const auto annotations = field.getProto().getAnnotations();
  return is_removed(annotations) || find_annotation(annotations, proto_unknown_annotation.id);
}

bool is_proto_message(capnp::StructSchema type) {
  const auto fields = type.getProto().getStruct().getFields();
  return fields.size() > 0 && find_annotation(fields[0].getAnnotations(), proto_unknown_annotation.id);
}

std::vector<capnp::StructSchema::Field> visible_fields(capnp::StructSchema type) {
  std::vector<capnp::StructSchema::Field> fields;
  for (const auto field : type.getFields())
    if (!is_hidden(field)) fields.push_back(field);
  return fields;
}

std::uint64_t state_id_of(capnp::schema::Node::Reader interface) {
  if (!find_annotation(interface.getAnnotations(), virtual_annotation.id)) return 0;
  for (const auto nested : interface.getNestedNodes())
    if (nested.getName() == "State") return nested.getId();
  return 0;
}

namespace {

std::uint32_t version_of(const std::optional<capnp::StructSchema>& state,
                         const known_annotation& annotation) {
  if (!state) return 0;
  const auto value = find_annotation(state->getProto().getAnnotations(), annotation.id);
  return value && value->isUint32() ? value->getUint32() : 0;
}

}  // namespace

std::uint32_t state_version(const std::optional<capnp::StructSchema>& state) {
  return version_of(state, version_annotation);
}

std::uint32_t min_state_version(const std::optional<capnp::StructSchema>& state) {
  return version_of(state, min_version_annotation);
}

std::vector<collection_field> collections_of(capnp::StructSchema state) {
  std::vector<collection_field> collections;
  for (const auto field : state.getFields()) {
    if (!field.getType().isInterface()) continue;
    const auto slot = static_cast<std::uint16_t>(field.getProto().getSlot().getOffset());
    if (const auto item = marker_argument(field, state_log_id))
      collections.push_back({field, slot, {}, *item});
    if (const auto key = marker_argument(field, state_map_id))
      collections.push_back(
          {field, slot, key, field.getType().asInterface().getBrandArgumentsAtScope(state_map_id)[1]});
  }
  return collections;
}

std::optional<map_fields> map_of(capnp::Type type) {
  if (!type.isStruct() || type.asStruct().getProto().getId() != map_id) return std::nullopt;
  // A peer's schema can give this id to any struct.
  const auto map = type.asStruct();
  if (!map.getProto().getIsGeneric() || !has_only_fields(map, {"entries"})) return std::nullopt;
  const auto entries = map.getFields()[0];
  if (!entries.getType().isList()) return std::nullopt;
  const auto entry = entries.getType().asList().getElementType();
  if (!entry.isStruct() || !has_only_fields(entry.asStruct(), {"key", "value"})) return std::nullopt;
  const map_fields fields{entries, entry.asStruct().getFields()[0], entry.asStruct().getFields()[1]};
  // A type argument is smaller than the type that has it, so a map cannot be its own value type.
  if (fields.value.getType() != map.getBrandArgumentsAtScope(map_id)[1]) return std::nullopt;
  const auto wrapped = wrapped_value(fields.key.getType());
  const bool is_key =
      wrapped ? wrapped->getType().which() <= capnp::schema::Type::UINT64 : fields.key.getType().isText();
  return is_key ? std::optional(fields) : std::nullopt;
}

parsed_traits read_traits(annotation_list interface_annotations, annotation_list method_annotations,
                          bool is_virtual_actor) {
  parsed_traits parsed;
  // An actor's call must outlast the failover of its owner.
  if (is_virtual_actor) parsed.traits.timeout = 15s;
  apply_annotations(interface_annotations, parsed.traits, parsed.interface_errors);
  apply_annotations(method_annotations, parsed.traits, parsed.method_errors);
  if (const auto status = rpc::validate(parsed.traits); !status)
    parsed.method_errors.push_back(status.error().message);
  return parsed;
}

}  // namespace troupe::wire
