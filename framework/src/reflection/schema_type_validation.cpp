// The checks of schema_validation.hpp that run after loading.
#include <string>
#include <unordered_set>
#include <vector>

#include <capnp/dynamic.h>

#include <troupe/detail/wire/kj_errors.hpp>

#include "reflection/schema_text.hpp"
#include "reflection/schema_validation.hpp"
#include "wire/annotations.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

/// "List(Box(Text))" has three parts.
constexpr std::size_t type_parts_max = 32;
/// Descriptions (`troupe describe`, OpenAPI) repeat a type wherever it is used, so they can be much larger
/// than the schema. Their estimated size is limited as well.
constexpr std::size_t description_bytes_max = 16u << 20;
constexpr std::size_t bytes_per_type_part = 128;
constexpr std::size_t bytes_per_enumerant = 32;

/// Visits each type once, without recursing from one struct into the next.
class type_walk {
 public:
  void run(capnp::InterfaceSchema root) {
    discover(root);
    for (std::size_t i = 0; i < types_.size(); ++i) {  // NOLINT(modernize-loop-convert): the list grows
      const auto type = types_[i];
      if (type.getProto().isStruct()) visit_fields(type.asStruct());
      if (type.getProto().isInterface()) visit_methods(type.asInterface());
    }
    // These steps follow references between types, so they wait until all types are known to be bounded.
    for (const auto type : method_structs_) charge(fields_text(type).size());
    for (const auto type : types_)
      if (type.getProto().isStruct())
        for (const auto field : type.asStruct().getFields()) check_default(field);
  }

 private:
  struct schema_hash {
    std::size_t operator()(capnp::Schema type) const { return type.hashCode(); }
  };

  void discover(capnp::Schema type) {
    if (!seen_.insert(type).second) return;
    types_.push_back(type);
    schema_bytes_ += type.getProto().totalSize().wordCount * sizeof(capnp::word);
    if (types_.size() > schema_types_max || schema_bytes_ > schema_bytes_max)
      throw invalid_schema{"its generic types expand to more than " + std::to_string(schema_types_max) +
                           " types or " + std::to_string(schema_bytes_max) + " bytes; split the service"};
  }

  void charge(std::size_t bytes) {
    description_bytes_ += bytes;
    if (description_bytes_ > description_bytes_max)
      throw invalid_schema{"its description would have more than " + std::to_string(description_bytes_max) +
                           " bytes; split the service"};
  }

  void visit_methods(capnp::InterfaceSchema interface) {
    for (const auto superclass : interface.getSuperclasses()) discover(superclass);
    for (const auto method : interface.getMethods()) {
      if (++methods_ > schema_methods_max)
        throw invalid_schema{"it has more than " + std::to_string(schema_methods_max) +
                             " methods; split the service"};
      for (const auto type : {method.getParamType(), method.getResultType()}) {
        visit_use(interface, type);
        method_structs_.push_back(type);
      }
    }
  }

  void visit_fields(capnp::StructSchema type) {
    for (const auto field : type.getFields()) {
      visit_use(type, field.getType());
      (void)wire::item_type(field);  // throws if the stream marker is not generic
    }
  }

  void visit_use(capnp::Schema user, capnp::Type used) {
    std::vector<capnp::Type> parts{used};
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (parts.size() > type_parts_max)
        throw invalid_schema{wire::text_of(user.getProto().getDisplayName()) +
                             ": it uses a type with more than " + std::to_string(type_parts_max) +
                             " nested lists and generic arguments"};
      const auto part = parts[i];
      charge(bytes_per_type_part);
      if (part.isList()) parts.push_back(part.asList().getElementType());
      if (part.isStruct()) visit_named(part.asStruct(), parts);
      if (part.isInterface()) visit_named(part.asInterface(), parts);
      if (!part.isEnum()) continue;
      visit_named(part.asEnum(), parts);
      for (const auto enumerant : part.asEnum().getEnumerants())
        charge(bytes_per_enumerant + enumerant.getProto().getName().size());
    }
  }

  /// Appends the generic arguments of `type` to `parts`.
  void visit_named(capnp::Schema type, std::vector<capnp::Type>& parts) {
    discover(type);
    const auto proto = type.getProto();
    charge(proto.getDisplayName().size());
    if (!proto.getIsGeneric()) return;
    for (const auto argument : type.getBrandArgumentsAtScope(proto.getId())) parts.push_back(argument);
  }

  /// The loader only compares the kinds of a field and its default value. It does not follow pointers.
  void check_default(capnp::StructSchema::Field field) {
    if (!field.getProto().isSlot()) return;
    const auto value = field.getProto().getSlot().getDefaultValue();
    const auto read = wire::catching_kj("has an invalid default value", [&] {
      if (value.isText()) (void)value.getText();
      if (value.isData()) (void)value.getData();
      if (value.isStruct() && !value.getStruct().isNull())
        read_all(value.getStruct().getAs<capnp::DynamicStruct>(field.getType().asStruct()));
      if (value.isList() && !value.getList().isNull())
        read_all(value.getList().getAs<capnp::DynamicList>(field.getType().asList()));
    });
    if (!read)
      throw invalid_schema{wire::text_of(field.getContainingStruct().getProto().getDisplayName()) +
                           ": field " + wire::text_of(field.getProto().getName()) + " " +
                           read.error().message};
  }

  /// Throws kj::Exception if a part of the value does not match its type.
  void read_all(const capnp::DynamicValue::Reader& value) {
    constexpr std::size_t bytes_per_value = 8;
    charge(bytes_per_value);
    if (value.getType() == capnp::DynamicValue::LIST)
      for (const auto element : value.as<capnp::DynamicList>()) read_all(element);
    if (value.getType() != capnp::DynamicValue::STRUCT) return;
    const auto fields = value.as<capnp::DynamicStruct>();
    for (const auto field : fields.getSchema().getFields()) {
      charge(bytes_per_value);
      if (fields.has(field)) read_all(fields.get(field));
    }
  }

  std::vector<capnp::Schema> types_;
  std::unordered_set<capnp::Schema, schema_hash> seen_;
  std::vector<capnp::StructSchema> method_structs_;
  std::size_t methods_ = 0;
  std::size_t schema_bytes_ = 0;
  std::size_t description_bytes_ = 0;
};

}  // namespace

void validate_loaded_types(capnp::InterfaceSchema interface) { type_walk().run(interface); }

}  // namespace troupe::reflection
