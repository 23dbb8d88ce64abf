#include "proto_layout/layout.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <tuple>
#include <unordered_map>
#include <utility>

#include "proto_layout/protobuf_record.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/message_converter.hpp"

namespace troupe::proto_layout {

namespace {

constexpr std::size_t max_layout_fields = 65'536;
constexpr std::uint32_t kind_count = 16;  // a field's flags are a multiple of this in the encoding

using schema_field = capnp::StructSchema::Field;

/// `encoding` is `$Proto.encoding` or `$Proto.keyEncoding`, which may be among the annotations of `declared`.
value_kind kind_of(capnp::Type type, schema_field declared, const wire::known_annotation& encoding) {
  using enum value_kind;
  const auto name = wire::text_annotation(declared.getProto().getAnnotations(), encoding.id);
  if (type.isBool()) return boolean;
  if (type.isFloat32() || type.isFloat64()) return type.isFloat32() ? fixed32 : fixed64;
  if (type.isInt64() || type.isUInt64()) return name == "fixed" ? fixed64 : name == "zigzag" ? sint64 : int64;
  if (type.isInt32()) return name == "fixed" ? fixed32 : name == "zigzag" ? sint32 : int32;
  if (type.isUInt32()) return name == "fixed" ? fixed32 : uint32;
  return type.isText() ? text : type.isStruct() ? message : data;
}

std::optional<capnp::Type> stream_item_of(capnp::StructSchema list) {
  return list.getFields().size() == 1 ? wire::item_type(list.getFields()[0]) : std::nullopt;
}

class layout_writer {
 public:
  std::string write(std::string_view name, capnp::StructSchema params, capnp::StructSchema results) && {
    const auto taken = stream_item_of(params), returned = stream_item_of(results);
    append_varint(output_, name.size() + 1);
    output_ += static_cast<char>((taken ? 1 : 0) + (returned ? 2 : 0));
    output_ += name;
    append_varint(output_, index_of(taken.value_or(params).asStruct()));
    append_varint(output_, index_of(returned.value_or(results).asStruct()));
    // Describing a type appends the types that it uses.
    for (std::size_t i = 0; i < types_.size(); ++i) write_type(types_[i]);  // NOLINT(modernize-loop-convert)
    return std::move(output_);
  }

 private:
  struct pending_type {
    capnp::StructSchema schema;
    std::optional<schema_field> map{};  // if the type is the entry of this field
  };

  std::uint32_t add_type(const pending_type& type) {
    types_.push_back(type);
    return static_cast<std::uint32_t>(types_.size() - 1);
  }

  std::uint32_t index_of(capnp::StructSchema type) {
    const auto [entry, is_new] = indexes_.try_emplace(type);
    if (is_new) entry->second = add_type({type});
    return entry->second;
  }

  /// `declared` has the annotations. It differs from `field` for the key and the value of a map.
  layout_field describe(schema_field field, schema_field declared, const wire::known_annotation& encoding) {
    layout_field described{.number = static_cast<std::uint32_t>(wire::proto_number(field).value_or(0)),
                           .offset = field.getProto().getSlot().getOffset()};
    auto type = field.getType();
    if (const auto map = wire::map_of(type)) {
      described.kind = value_kind::message;
      described.flags = layout_field::repeated | layout_field::map;
      described.type = add_type({map->key.getContainingStruct(), field});
      return described;
    }
    if (wire::is_optional(field)) described.flags |= layout_field::has_presence;
    if (wire::is_removed(field.getProto().getAnnotations())) described.flags |= layout_field::removed;
    if (type.isList()) described.flags |= layout_field::repeated, type = type.asList().getElementType();
    if (const auto value = wire::wrapped_value(type))
      described.flags |= layout_field::wrapped, type = value->getType();
    described.kind = kind_of(type, declared, encoding);
    if (type.isStruct()) described.type = index_of(type.asStruct());
    return described;
  }

  void add_fields(capnp::StructSchema scope, std::map<std::uint32_t, layout_field>& by_ordinal) {
    for (const auto field : scope.getFields()) {
      const auto proto = field.getProto();
      if (proto.isGroup()) add_fields(field.getType().asStruct(), by_ordinal);
      if (proto.isGroup() || field.getType().isVoid()) continue;
      auto& added = by_ordinal[proto.getOrdinal().getExplicit()] =
          describe(field, field, wire::proto_encoding_annotation);
      if (proto.getDiscriminantValue() == capnp::schema::Field::NO_DISCRIMINANT) continue;
      added.flags |= layout_field::in_union | layout_field::has_presence;
      added.tag_offset = scope.getProto().getStruct().getDiscriminantOffset();
      added.tag = proto.getDiscriminantValue();
    }
  }

  void write_type(const pending_type& type) {
    std::map<std::uint32_t, layout_field> fields;
    if (type.map) {
      const auto entry = *wire::map_of(type.map->getType());
      (fields[0] = describe(entry.key, *type.map, wire::proto_key_encoding_annotation)).number = 1;
      (fields[1] = describe(entry.value, *type.map, wire::proto_encoding_annotation)).number = 2;
    } else {
      add_fields(type.schema, fields);
    }
    field_count_ += fields.size();
    KJ_REQUIRE(field_count_ <= max_layout_fields, "the types of an imported method have too many fields");
    const auto sizes = type.schema.getProto().getStruct();
    append_varint(output_, sizes.getDataWordCount());
    append_varint(output_, sizes.getPointerCount());
    append_varint(output_, fields.size());
    for (const auto& [ordinal, field] : fields) {
      append_varint(output_, field.number);
      append_varint(output_, field.flags * kind_count + static_cast<std::uint32_t>(field.kind));
      append_varint(output_, field.offset);
      if (field.kind == value_kind::message) append_varint(output_, field.type);
      if (field.is(layout_field::in_union))
        append_varint(output_, field.tag_offset), append_varint(output_, field.tag);
    }
  }

  std::string output_;
  std::deque<pending_type> types_;
  std::unordered_map<capnp::Schema, std::uint32_t, wire::schema_hash> indexes_;
  std::size_t field_count_ = 0;
};

/// Only different members of one union may share space. Otherwise a small message could have a huge encoding.
void require_no_overlap(const layout_type& type) {
  const auto start_of = [&](const layout_field& field) {
    return field.is_pointer() ? 64 * (type.data_words + field.offset) : field.offset * field.bits();
  };
  auto fields = type.fields;
  std::ranges::sort(fields, {}, start_of);
  std::set<std::pair<std::uint32_t, std::uint32_t>> members;
  const layout_field* longest = nullptr;
  for (std::uint32_t end = 0; const auto& field : fields) {
    const bool is_member = field.is(layout_field::in_union);
    KJ_REQUIRE(!is_member || members.emplace(field.tag_offset, field.tag).second);
    KJ_REQUIRE(start_of(field) >= end ||
               (is_member && longest->is(layout_field::in_union) && longest->tag_offset == field.tag_offset));
    const auto field_end = start_of(field) + (field.is_pointer() ? 64 : field.bits());
    if (field_end > end) end = field_end, longest = &field;
  }
}

/// Throws `kj::Exception` if the type is malformed, or if a field lies outside of its struct.
layout_type take_type(std::string_view& input) {
  const auto take = [&] { return static_cast<std::uint32_t>(take_varint(input)); };
  layout_type type{.data_words = static_cast<std::uint16_t>(take()),
                   .pointer_count = static_cast<std::uint16_t>(take())};
  for (auto count = take(); count > 0; --count) {
    auto& field = type.fields.emplace_back(layout_field{.number = take()});
    const auto form = take();
    field.kind = static_cast<value_kind>(form % kind_count);
    field.flags = form / kind_count;
    field.offset = take();
    if (field.kind == value_kind::message) field.type = take();
    if (field.is(layout_field::in_union)) field.tag_offset = take(), field.tag = take();
    KJ_REQUIRE(field.kind <= value_kind::message);
    KJ_REQUIRE(field.offset <
               (field.is_pointer() ? type.pointer_count : type.data_words * 64u / field.bits()));
    KJ_REQUIRE(!field.is(layout_field::in_union) || field.tag_offset < type.data_words * 4u);
    KJ_REQUIRE(field.number != 0 || (field.kind == value_kind::data && field.flags == 0));
  }
  require_no_overlap(type);
  return type;
}

}  // namespace

std::optional<layout> layout::parse(std::string_view encoded) {
  const auto signature = wire::signature_of(encoded);
  if (signature.empty()) return std::nullopt;
  layout parsed{.takes_stream = (signature[0] & 1) != 0, .returns_stream = (signature[0] & 2) != 0};
  const auto status = wire::catch_kj_errors("", [&] {
    take_bytes(encoded, take_varint(encoded));
    parsed.request_type = static_cast<std::uint32_t>(take_varint(encoded));
    parsed.response_type = static_cast<std::uint32_t>(take_varint(encoded));
    while (!encoded.empty()) parsed.types.push_back(take_type(encoded));
    KJ_REQUIRE(std::max(parsed.request_type, parsed.response_type) < parsed.types.size());
    for (const auto& type : parsed.types)
      for (const auto& field : type.fields) KJ_REQUIRE(field.type < parsed.types.size());
  });
  return status ? std::optional(std::move(parsed)) : std::nullopt;
}

std::string layout_of(capnp::InterfaceSchema::Method method) {
  const auto name = wire::text_annotation(method.getProto().getAnnotations(), wire::proto_name_annotation.id);
  return name ? layout_writer().write(*name, method.getParamType(), method.getResultType()) : std::string();
}

std::string layout_of(capnp::StructSchema type) { return layout_writer().write("", type, type); }

bool layouts_agree(std::string_view first, std::string_view second) {
  const auto left = layout::parse(first), right = layout::parse(second);
  if (!left || !right) return first == second;
  const auto place_of = [](const layout_field& field) {
    return std::tuple(field.number, field.is_pointer() ? 0 : field.bits(), field.offset, field.tag_offset,
                      field.tag);
  };
  // Types are matched by where they are used, because protobuf allows a message to be renamed.
  std::vector<std::pair<std::uint32_t, std::uint32_t>> pending{{left->request_type, right->request_type},
                                                               {left->response_type, right->response_type}};
  std::set seen(pending.begin(), pending.end());
  while (!pending.empty()) {
    const auto &ours = left->types[pending.back().first].fields,
               &theirs = right->types[pending.back().second].fields;
    pending.pop_back();
    for (std::size_t i = 0; i < std::min(ours.size(), theirs.size()); ++i) {
      if (place_of(ours[i]) != place_of(theirs[i])) return false;
      if (ours[i].kind == value_kind::message && theirs[i].kind == value_kind::message &&
          seen.emplace(ours[i].type, theirs[i].type).second)
        pending.emplace_back(ours[i].type, theirs[i].type);
    }
  }
  return true;
}

}  // namespace troupe::proto_layout
