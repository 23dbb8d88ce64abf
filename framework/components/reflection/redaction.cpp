#include "reflection/redaction.hpp"

#include <capnp/dynamic.h>
#include <kj/debug.h>

#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"

namespace troupe::reflection {

namespace {

bool has_secret_annotation(wire::annotation_list annotations) {
  return wire::find_annotation(annotations, wire::secret_annotation.id).has_value();
}

/// Copies a struct without its secret fields. Throws `kj::Exception` if the source is malformed or too large.
class redacting_copier {
 public:
  explicit redacting_copier(std::size_t max_bytes) : remaining_bytes_(max_bytes) {}

  void copy_struct(capnp::DynamicStruct::Reader source, capnp::DynamicStruct::Builder target) {
    for (const auto field : source.getSchema().getNonUnionFields()) copy_field(source, field, target);
    KJ_IF_MAYBE (union_member, source.which()) copy_field(source, *union_member, target);
  }

 private:
  void copy_field(capnp::DynamicStruct::Reader source, capnp::StructSchema::Field field,
                  capnp::DynamicStruct::Builder target) {
    const auto type = field.getType();
    // For a union member, `clear` also sets the union's tag, so the copy shows which member was active.
    if (!may_be_shown(field) || !source.has(field)) return target.clear(field);
    if (!type.isStruct()) return copy_value(source.get(field), field, target);
    charge(cost_in_bytes(type));
    copy_struct(source.get(field).as<capnp::DynamicStruct>(), target.init(field).as<capnp::DynamicStruct>());
  }

  /// Copies a value other than a struct. `key` is a struct field or a list index.
  template <class Key, class Builder>
  void copy_value(const capnp::DynamicValue::Reader& value, Key key, Builder target) {
    const auto kind = value.getType();
    if (kind == capnp::DynamicValue::TEXT || kind == capnp::DynamicValue::DATA)
      charge(value.as<capnp::Data>().size());
    if (kind != capnp::DynamicValue::LIST) return target.set(key, value);
    const auto source = value.as<capnp::DynamicList>();
    const auto element = source.getSchema().getElementType();
    charge(source.size() * cost_in_bytes(element));
    capnp::DynamicList::Builder list = target.init(key, source.size()).template as<capnp::DynamicList>();
    for (capnp::uint i = 0; i < source.size(); ++i)
      if (element.isStruct())
        copy_struct(source[i].as<capnp::DynamicStruct>(), list[i].as<capnp::DynamicStruct>());
      else
        copy_value(source[i], i, list);
  }

  /// Returns how much one value of `type` counts toward the size limit. This is at least one word, because
  /// even a value of size zero takes time to copy.
  static std::size_t cost_in_bytes(capnp::Type type) {
    if (!type.isStruct()) return sizeof(capnp::word);
    const auto layout = type.asStruct().getProto().getStruct();
    return sizeof(capnp::word) * (1u + layout.getDataWordCount() + layout.getPointerCount());
  }

  void charge(std::size_t bytes) {
    KJ_REQUIRE(bytes <= remaining_bytes_, "the message exceeds the size limit");
    remaining_bytes_ -= bytes;
  }

  std::size_t remaining_bytes_;
};

}  // namespace

bool may_be_shown(capnp::StructSchema::Field field) {
  auto type = field.getType();
  while (type.isList()) type = type.asList().getElementType();
  if (type.isAnyPointer() || type.isInterface() || wire::is_hidden(field)) return false;
  if (type.isStruct() && has_secret_annotation(type.asStruct().getProto().getAnnotations())) return false;
  return !has_secret_annotation(field.getProto().getAnnotations()) &&
         !has_secret_annotation(field.getContainingStruct().getProto().getAnnotations());
}

result<void> copy_without_secrets(capnp::AnyPointer::Reader source, capnp::StructSchema type,
                                  capnp::AnyPointer::Builder target, std::size_t max_bytes) {
  return wire::catch_kj_errors("cannot redact the message", [&] {
    redacting_copier(max_bytes).copy_struct(source.getAs<capnp::DynamicStruct>(type),
                                            target.initAs<capnp::DynamicStruct>(type));
  });
}

}  // namespace troupe::reflection
