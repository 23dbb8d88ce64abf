#include "reflection/redaction.hpp"

#include <capnp/dynamic.h>
#include <kj/debug.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "wire/annotations.hpp"

namespace troupe::reflection {

namespace {

bool says_secret(wire::annotation_list said) {
  return wire::find_annotation(said, wire::secret_annotation.id).has_value();
}

/// Throws kj::Exception.
class open_copy {
 public:
  explicit open_copy(std::size_t bytes_max) : left_(bytes_max) {}

  void fields(capnp::DynamicStruct::Reader from, capnp::DynamicStruct::Builder to) {
    for (const auto each : from.getSchema().getNonUnionFields()) field(from, each, to);
    KJ_IF_MAYBE (chosen, from.which()) field(from, *chosen, to);
  }

 private:
  void field(capnp::DynamicStruct::Reader from, capnp::StructSchema::Field which,
             capnp::DynamicStruct::Builder to) {
    const auto type = which.getType();
    // Of a union, `clear` keeps which member it was.
    if (!may_be_shown(which) || !from.has(which)) return to.clear(which);
    if (!type.isStruct()) return place(from.get(which), which, to);
    spend(bytes_of(type));
    fields(from.get(which).as<capnp::DynamicStruct>(), to.init(which).as<capnp::DynamicStruct>());
  }

  /// What is no struct, as a field or as an element.
  template <class Where, class Builder>
  void place(const capnp::DynamicValue::Reader& value, Where at, Builder to) {
    const auto kind = value.getType();
    if (kind == capnp::DynamicValue::TEXT || kind == capnp::DynamicValue::DATA)
      spend(value.as<capnp::Data>().size());
    if (kind != capnp::DynamicValue::LIST) return to.set(at, value);
    const auto from = value.as<capnp::DynamicList>();
    const auto element = from.getSchema().getElementType();
    spend(from.size() * bytes_of(element));
    capnp::DynamicList::Builder list = to.init(at, from.size()).template as<capnp::DynamicList>();
    for (capnp::uint i = 0; i < from.size(); ++i)
      if (element.isStruct())
        fields(from[i].as<capnp::DynamicStruct>(), list[i].as<capnp::DynamicStruct>());
      else
        place(from[i], i, list);
  }

  /// A word at least: what takes no room takes time all the same.
  static std::size_t bytes_of(capnp::Type type) {
    if (!type.isStruct()) return sizeof(capnp::word);
    const auto shape = type.asStruct().getProto().getStruct();
    return sizeof(capnp::word) * (1u + shape.getDataWordCount() + shape.getPointerCount());
  }

  void spend(std::size_t bytes) {
    KJ_REQUIRE(bytes <= left_, "it is too long");
    left_ -= bytes;
  }

  std::size_t left_;
};

}  // namespace

bool may_be_shown(capnp::StructSchema::Field field) {
  auto type = field.getType();
  while (type.isList()) type = type.asList().getElementType();
  if (type.isAnyPointer() || type.isInterface()) return false;
  if (type.isStruct() && says_secret(type.asStruct().getProto().getAnnotations())) return false;
  return !says_secret(field.getProto().getAnnotations()) &&
         !says_secret(field.getContainingStruct().getProto().getAnnotations());
}

result<void> copy_without_secrets(capnp::AnyPointer::Reader from, capnp::StructSchema type,
                                  capnp::AnyPointer::Builder to, std::size_t bytes_max) {
  return wire::catching_kj("it cannot be copied", [&] {
    open_copy(bytes_max).fields(from.getAs<capnp::DynamicStruct>(type),
                                to.initAs<capnp::DynamicStruct>(type));
  });
}

}  // namespace troupe::reflection
