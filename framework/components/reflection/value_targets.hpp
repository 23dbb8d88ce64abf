// Adapters that give fields, list elements and stream items one interface, through which a decoder sets them.
#pragma once

#include <capnp/any.h>
#include <capnp/dynamic.h>

namespace troupe::reflection {

struct field_target {
  capnp::DynamicStruct::Builder builder;
  capnp::StructSchema::Field field;

  capnp::Type type() const { return field.getType(); }
  void set(const capnp::DynamicValue::Reader& value) { builder.set(field, value); }
  capnp::DynamicStruct::Builder init_struct() { return builder.init(field).as<capnp::DynamicStruct>(); }
  capnp::DynamicValue::Builder init(capnp::uint size) { return builder.init(field, size); }
};

struct element_target {
  capnp::DynamicList::Builder builder;
  capnp::uint index;

  capnp::Type type() const { return builder.getSchema().getElementType(); }
  void set(const capnp::DynamicValue::Reader& value) { builder.set(index, value); }
  capnp::DynamicStruct::Builder init_struct() { return builder[index].as<capnp::DynamicStruct>(); }
  capnp::DynamicValue::Builder init(capnp::uint size) { return builder.init(index, size); }
};

/// A value in an untyped pointer, such as a stream item.
struct pointer_target {
  capnp::AnyPointer::Builder builder;
  capnp::Type item_type;

  capnp::Type type() const { return item_type; }
  void set(const capnp::DynamicValue::Reader& value) {
    if (item_type.isText())
      builder.setAs<capnp::Text>(value.as<capnp::Text>());
    else
      builder.setAs<capnp::Data>(value.as<capnp::Data>());
  }
  capnp::DynamicStruct::Builder init_struct() {
    return builder.initAs<capnp::DynamicStruct>(item_type.asStruct());
  }
  capnp::DynamicValue::Builder init(capnp::uint size) {
    if (item_type.isText()) return builder.initAs<capnp::Text>(size);
    if (item_type.isData()) return builder.initAs<capnp::Data>(size);
    return builder.initAs<capnp::DynamicList>(item_type.asList(), size);
  }
};

}  // namespace troupe::reflection
