#include "gateway/protobuf/proto_file.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "base/escape.hpp"
#include "gateway/protobuf/names.hpp"
#include "reflection/json_mapping.hpp"
#include "reflection/schema_text.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/text.hpp"

namespace troupe::protobuf {

namespace {

using source_field = capnp::StructSchema::Field;

/// Returns the field's ordinal. For a group, returns the lowest ordinal in it, which stays the same when the
/// group gains members, because they get higher ordinals.
std::optional<std::uint32_t> lowest_ordinal(source_field field) {
  const auto proto = field.getProto();
  if (proto.isSlot())
    return proto.getOrdinal().isExplicit() ? proto.getOrdinal().getExplicit() : field.getIndex();
  std::optional<std::uint32_t> lowest;
  for (const auto member : field.getType().asStruct().getFields())
    if (const auto ordinal = lowest_ordinal(member); ordinal && (!lowest || *ordinal < *lowest))
      lowest = ordinal;
  return lowest;
}

std::uint32_t field_number(std::uint32_t ordinal) {
  constexpr std::uint32_t first_reserved = 19'000, reserved_count = 1000;  // reserved by protobuf
  return ordinal + 1 + (ordinal + 1 < first_reserved ? 0 : reserved_count);
}

/// Returns why `type` cannot be mapped, or an empty string if it can.
std::string unmappable_reason(capnp::Type type) {
  type = reflection::innermost_type(type);
  if (type.isInterface()) return "protobuf has no capabilities";
  if (type.isAnyPointer()) return "an AnyPointer or an unbound generic parameter has no known type";
  return "";
}

std::string unmappable_reason(const reflection::method_view& method) {
  if (!is_identifier(method.info.name) || capitalize(method.info.name) == method.info.name)
    return "its name is not an identifier that starts with a lowercase letter";
  for (const auto& item : {method.param_item_type, method.result_item_type}) {
    if (!item) continue;
    if (const auto reason = unmappable_reason(*item); !reason.empty())
      return "its stream items cannot be mapped: " + reason;
    if (!item->isStruct() && !item->isList() && !item->isText() && !item->isData())
      return "its stream items are not structs, lists, Text or Data";
  }
  return "";
}

/// Returns true if the field's default is not zero, empty or null.
bool has_nonzero_default(source_field field) {
  if (!field.getProto().isSlot()) return false;
  const auto value = field.getProto().getSlot().getDefaultValue();
  if (value.isText()) return value.getText().size() > 0;
  if (value.isData()) return value.getData().size() > 0;
  if (value.isList()) return value.getList().getAs<capnp::AnyList>().size() > 0;
  if (value.isStruct()) return !value.getStruct().isNull();
  // A scalar is stored in the data section, after the tag of the union `schema::Value`.
  constexpr std::size_t tag_bytes = 2;
  const auto bytes = capnp::AnyStruct::Reader(value).getDataSection();
  return bytes.size() > tag_bytes &&
         std::any_of(bytes.begin() + tag_bytes, bytes.end(), [](kj::byte byte) { return byte != 0; });
}

/// Returns the index of the field that is the method's stream, if `list` has one.
std::optional<capnp::uint> stream_index(capnp::StructSchema list) {
  std::optional<capnp::uint> index;
  for (const auto field : list.getFields())
    if (wire::item_type(field)) index = field.getIndex();
  return index;
}

const proto_field* find_stream(const proto_type& message) {
  const auto found = std::ranges::find(message.fields, true, &proto_field::is_stream);
  return found == message.fields.end() ? nullptr : &*found;
}

/// Discovers the types that the methods use. It keeps a work list, so a long chain of structs cannot overflow
/// the stack.
class file_builder {
 public:
  explicit file_builder(proto_file& file) : file_(file), types_scope_(file.service + "Types") {}

  void add_method(const reflection::method_view& method) {
    const auto location = file_.qualify(file_.service) + "." + method.info.name;
    const auto reason = method_names_.insert(method.info.name).second
                            ? unmappable_reason(method)
                            : "it is inherited, and another method has the same name";
    if (!reason.empty()) return report(location, reason);
    proto_method mapped{grpc_method_name(method), &method};
    mapped.request = &add_method_message(method.params, mapped.name + "Request", location);
    mapped.response = &add_method_message(method.results, mapped.name + "Response", location + " -> ");
    if (method.error_type) mapped.error_type = map_struct(*method.error_type);
    file_.methods.push_back(std::move(mapped));
  }

  void finish() {
    for (; !pending_.empty(); pending_.pop_front()) add_fields(pending_.front());
    name_types(file_, proposals_);
    for (auto& type : file_.types)
      if (type.kind == proto_type::form::structure || type.kind == proto_type::form::map_wrapper)
        name_fields(type);
    for (auto& method : file_.methods) {
      method.request_item = find_stream(*method.request);
      method.response_item = find_stream(*method.response);
      if (method.source->param_item_type.has_value() != (method.request_item != nullptr) ||
          method.source->result_item_type.has_value() != (method.response_item != nullptr))
        throw unmappable_service{"the stream of " + method.source->info.name + " has no ordinal of its own"};
    }
  }

 private:
  /// The limit on the estimated size of the file's descriptor. A schema can be much smaller than its file,
  /// because each method gets a copy of its parameter struct, and each element has a fully qualified name.
  static constexpr std::size_t max_file_bytes = 16u << 20;
  static constexpr std::size_t bytes_per_element = 128;
  /// libprotobuf rejects a file whose declarations are nested more deeply.
  static constexpr std::size_t max_nesting = 31;

  /// A structure whose fields have not been mapped yet.
  struct pending_message {
    proto_type* type;
    std::string name;         // the proposed name, including those of the enclosing messages
    std::string list_name{};  // see `field_location`; empty outside the messages of a method
    bool is_method_message = false;
  };

  /// Counts one element of the file toward `max_file_bytes`.
  void charge(std::size_t name_bytes) {
    file_bytes_ += bytes_per_element + file_.package.size() + name_bytes;
    if (file_bytes_ > max_file_bytes)
      throw unmappable_service{"the file would have more than " + std::to_string(max_file_bytes) +
                               " bytes; split the service"};
  }

  void charge_type(const std::string& name) {
    // Each component may need an enclosing message of its own.
    const auto depth = static_cast<std::size_t>(std::ranges::count(name, '.')) + 1;
    if (depth > max_nesting)
      throw unmappable_service{name + " is nested in too many types; protobuf allows " +
                               std::to_string(max_nesting) + " levels"};
    charge(depth * name.size());
  }

  void report(const std::string& location, const std::string& reason) {
    if (reported_.insert(location).second) file_.unmapped.push_back({location, reason});
  }

  proto_type& add_structure(capnp::StructSchema source) {
    return file_.types.emplace_back(proto_type{.kind = proto_type::form::structure, .source = source});
  }

  proto_type& add_method_message(capnp::StructSchema source, const std::string& name, std::string list_name) {
    auto& type = add_structure(source);
    proposals_.push_back({&type, file_.service + "Rpc." + name});
    charge_type(proposals_.back().name);
    pending_.push_back({&type, proposals_.back().name, std::move(list_name), true});
    return type;
  }

  proto_type& add_group(source_field field, const pending_message& parent) {
    auto& type = add_structure(field.getType().asStruct());
    proposals_.push_back(propose_group_name(type, field, *parent.type));
    pending_.push_back({&type, parent.name + "." + proposals_.back().name});
    charge_type(pending_.back().name);
    return type;
  }

  /// Returns a message that holds only `member`, because a member of a oneof cannot also be absent.
  proto_type& add_optional_member(source_field member, const pending_message& parent) {
    auto& type = file_.types.emplace_back(proto_type{.kind = proto_type::form::optional_member});
    proposals_.push_back(propose_group_name(type, member, *parent.type));
    charge_type(parent.name + "." + proposals_.back().name);
    auto value = inner_field("value", 1, member);
    if (!value.type.is_message()) value.label = field_label::optional;
    type.fields.push_back(std::move(value));
    return type;
  }

  /// Returns a singular field of a message that has no Cap'n Proto struct of its own to take names from.
  proto_field inner_field(const char* name, std::uint32_t number, source_field source) {
    return {.name = name,
            .json_name = name,
            .number = number,
            .type = map_type(source.getType()),
            .source = source};
  }

  /// Makes `field` a `map<K, V>`. `scope` is the proposed name of the message that contains the field.
  void make_map_field(proto_field& field, const wire::map_fields& map, const std::string& scope) {
    charge_type(scope + "." + wire::text_of(field.source.getProto().getName()) + "Entry");
    auto& entry = add_structure(map.key.getContainingStruct());
    entry.kind = proto_type::form::map_entry;
    entry.fields = {inner_field("key", 1, map.key), inner_field("value", 2, map.value)};
    field.label = field_label::repeated;
    field.type = {entry.source.asStruct(), &entry};
    field.map_entry = &entry;
  }

  /// Proposes a name for `type`, and returns that name.
  const std::string& propose(proto_type& type, capnp::Type source) {
    proposals_.push_back(propose_name(type, source, types_scope_));
    charge_type(proposals_.back().name);
    return proposals_.back().name;
  }

  /// Maps a type to a singular protobuf type, so a list or a map becomes a wrapper message.
  value_type map_type(capnp::Type source) {
    if (const auto wrapped = wire::wrapped_value(source)) {
      auto type = map_type(wrapped->getType());
      type.is_wrapped = true;
      return type;
    }
    if (const auto map = reflection::typed_map_of(source)) return {source, wrap_map(source.asStruct(), *map)};
    if (source.isStruct()) return {source, map_struct(source.asStruct())};
    if (source.isEnum()) return {source, map_enum(source.asEnum())};
    if (source.isList()) return {source, map_list(source.asList())};
    if (!source.isVoid()) return {source};
    if (void_ == nullptr) propose(*(void_ = &file_.types.emplace_back()), source);
    return {source, void_};
  }

  const proto_type* map_struct(capnp::StructSchema source) {
    auto& type = structs_[source];
    if (type != nullptr) return type;
    type = &add_structure(source);
    pending_.push_back({type, propose(*type, source)});
    return type;
  }

  const proto_type* wrap_map(capnp::StructSchema source, const wire::map_fields& map) {
    auto& type = maps_[source];
    if (type != nullptr) return type;
    type = &file_.types.emplace_back(proto_type{.kind = proto_type::form::map_wrapper});
    const auto name = propose(*type, source);
    make_map_field(type->fields.emplace_back(proto_field{.number = 1, .source = map.entries}), map, name);
    return type;
  }

  const proto_type* map_enum(capnp::EnumSchema source) {
    auto& type = enums_[source.getProto().getId()];
    if (type != nullptr) return type;
    type = &file_.types.emplace_back(proto_type{.kind = proto_type::form::enumeration, .source = source});
    const auto name_bytes = propose(*type, source).size();
    for (const auto enumerant : source.getEnumerants())
      charge(name_bytes + enumerant.getProto().getName().size());
    return type;
  }

  const proto_type* map_list(capnp::ListSchema source) {
    const auto element = map_type(source.getElementType());
    const auto wrapper_id = element.is_wrapped ? source.getStructElementType().getProto().getId() : 0;
    auto& type = lists_[{element.source.which(), element.named, wrapper_id}];
    if (type != nullptr) return type;
    type = &file_.types.emplace_back(proto_type{.kind = proto_type::form::list_wrapper});
    type->fields.push_back({.name = "values",
                            .json_name = "values",
                            .number = 1,
                            .label = field_label::repeated,
                            .type = element});
    propose(*type, source);
    return type;
  }

  void add_fields(const pending_message& message) {
    const auto source = message.type->source.asStruct();
    const auto stream = message.is_method_message ? stream_index(source) : std::nullopt;
    std::set<std::uint32_t> ordinals;
    for (const auto field : source.getFields()) {
      const auto name = wire::text_of(field.getProto().getName());
      charge(message.name.size() + name.size());
      if ((message.is_method_message && wire::error_type(field)) || wire::is_hidden(field)) continue;
      const bool is_stream = stream == field.getIndex();
      const auto ordinal = lowest_ordinal(field);
      auto reason = is_stream ? "" : unmappable_reason(field.getType());
      if (reason.empty() && (!ordinal || !ordinals.insert(*ordinal).second))
        reason = "it has no ordinal of its own";
      if (reason.empty())
        message.type->fields.push_back(is_stream ? map_stream(field, *ordinal)
                                                 : map_field(field, *ordinal, message));
      else
        report(field_location(source, message.list_name, name), reason);
    }
    std::ranges::sort(message.type->fields, {}, &proto_field::number);
  }

  proto_field map_stream(source_field source, std::uint32_t ordinal) {
    const auto type = map_type(*wire::item_type(source));
    return {.number = field_number(ordinal),
            .label = type.is_message() ? field_label::none : field_label::optional,
            .type = type,
            .source = source,
            .is_stream = true};
  }

  proto_field map_field(source_field source, std::uint32_t ordinal, const pending_message& parent) {
    proto_field field{.number = field_number(ordinal),
                      .source = source,
                      .is_group = source.getProto().isGroup(),
                      .has_default = has_nonzero_default(source)};
    const auto type = source.getType();
    const bool in_union = reflection::is_union_member(source.getProto());
    const bool is_optional = reflection::may_be_absent(source);
    // A repeated field and a map have no presence.
    const bool needs_presence = in_union || is_optional || field.has_default;
    if (const auto map = reflection::typed_map_of(type); map && !needs_presence) {
      make_map_field(field, *map, parent.name);
      return field;
    }
    if (type.isList() && !needs_presence) {
      field.label = field_label::repeated;
      field.type = map_type(type.asList().getElementType());
      return field;
    }
    if (field.is_group)
      field.type = {type, &add_group(source, parent)};
    else if (in_union && is_optional)
      field.type = {source.getContainingStruct(), &add_optional_member(source, parent)};
    else
      field.type = map_type(type);
    if (in_union)
      field.label = field_label::oneof_member;
    else if (!field.type.is_message() && needs_presence)
      field.label = field_label::optional;
    return field;
  }

  proto_file& file_;
  std::string types_scope_;
  std::deque<pending_message> pending_;
  std::vector<proposed_name> proposals_;
  std::unordered_map<capnp::Schema, proto_type*, wire::schema_hash> structs_;  // by generic instantiation
  std::unordered_map<capnp::Schema, proto_type*, wire::schema_hash> maps_;
  std::map<std::uint64_t, proto_type*> enums_;
  /// The list wrappers, by the type of their elements and the id of the elements' `$Troupe.wrapper`, if any.
  std::map<std::tuple<capnp::schema::Type::Which, const proto_type*, std::uint64_t>, proto_type*> lists_;
  proto_type* void_ = nullptr;
  std::set<std::string> method_names_;
  std::set<std::string> reported_;
  std::size_t file_bytes_ = 0;
};

/// Returns a file that has only its names.
proto_file empty_file(const std::string& service) {
  proto_file file;
  for (std::size_t start = 0; start <= service.size();) {
    const auto end = std::min(service.find('.', start), service.size());
    file.service = service.substr(start, end - start);
    if (!is_identifier(file.service))
      throw unmappable_service{
          "each part of the name must consist of letters, digits and underscores, and must not start with a "
          "digit; change the name in $Troupe.service"};
    if (end < service.size()) {
      file.package = service.substr(0, end);
      file.name += file.service + "/";
    }
    start = end + 1;
  }
  file.name += to_snake_case(file.service) + ".proto";
  return file;
}

proto_file generate_file(const std::string& service, std::span<const reflection::method_view> methods) {
  auto file = empty_file(service);
  file_builder builder(file);
  for (const auto& method : methods) builder.add_method(method);
  builder.finish();
  return file;
}

void link_entries(proto_type& type, const reflection::type_table& table) {
  using enum proto_type::form;
  if (type.kind == structure || type.kind == map_entry) type.entry = &table.of(type.source.asStruct());
  if (type.kind == list_wrapper) return;
  for (auto& field : type.fields) {
    field.entry = &table.of(field.source);
    if (field.is_stream) field.item_entry = &table.of(*wire::item_type(field.source));
  }
}

}  // namespace

const proto_field* proto_type::find_field(std::uint32_t number) const {
  // Most messages number their fields from 1 without gaps.
  if (number - 1 < fields.size() && fields[number - 1].number == number) return &fields[number - 1];
  const auto found = std::ranges::lower_bound(fields, number, {}, &proto_field::number);
  return found != fields.end() && found->number == number ? &*found : nullptr;
}

std::vector<const proto_field*> proto_type::declared_fields() const {
  std::vector<const proto_field*> ordered;
  ordered.reserve(fields.size());
  for (const auto& field : fields) ordered.push_back(&field);
  const auto in_oneof = [](const proto_field* field) { return field->label == field_label::oneof_member; };
  std::stable_partition(std::ranges::find_if(ordered, in_oneof), ordered.end(), in_oneof);
  return ordered;
}

result<proto_file> map_service(const std::string& service, std::span<const reflection::method_view> methods) {
  const auto failure = [&](const std::string& reason) {
    return error{
        code::invalid_argument,
        escape_control_characters("service " + service + " cannot be mapped to protobuf: " + reason)};
  };
  try {
    const bool is_imported = !methods.empty() && !methods.front().proto_descriptors.empty();
    auto file = is_imported ? map_imported_service(service, methods) : generate_file(service, methods);
    for (auto& type : file.types)
      if (!methods.empty()) link_entries(type, methods.front().entries.params->table);
    return file;
  } catch (const unmappable_service& problem) {
    return failure(problem.reason);
  } catch (const kj::Exception& problem) {
    return failure(wire::describe_exception(problem));
  }
}

std::string type_text(const value_type& type) {
  if (type.named != nullptr && type.named->kind == proto_type::form::map_entry)
    return "map<" + type_text(type.named->fields[0].type) + ", " + type_text(type.named->fields[1].type) +
           ">";
  if (type.named != nullptr) return type.named->name;
  if (type.integers != integer_encoding::varint) {
    const bool is_signed = type.source.isInt32() || type.source.isInt64();
    return std::string(is_signed ? "s" : "") + (type.integers == integer_encoding::fixed ? "fixed" : "int") +
           (type.source.isInt64() || type.source.isUInt64() ? "64" : "32");
  }
  // Indexed by `which()`, from Void to Data. Void is always a named message.
  constexpr std::array names = {"",       "bool",   "int32",  "int32", "int32",  "int64",  "uint32",
                                "uint32", "uint32", "uint64", "float", "double", "string", "bytes"};
  return names.at(type.source.which());
}

std::string field_location(capnp::Schema parent, const std::string& list_name, const std::string& field) {
  const bool is_list = parent.getProto().getScopeId() == 0 && !list_name.empty();
  return is_list ? list_name + "(" + field + ")" : reflection::path_of(parent) + "." + field;
}

}  // namespace troupe::protobuf
