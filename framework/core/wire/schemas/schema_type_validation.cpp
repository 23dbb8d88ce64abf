// Validates the types of an untrusted schema after it has been loaded. See schema_validation.hpp.
#include <string>
#include <unordered_set>
#include <vector>

#include <capnp/dynamic.h>

#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

/// The limit on the components of one type expression. For example, "List(Box(Text))" has three.
constexpr std::size_t max_type_parts = 32;
/// The limit on the estimated size of a service's description (`troupe describe`, OpenAPI). A description
/// repeats a type wherever it is used, so it can be much larger than the schema.
constexpr std::size_t max_description_bytes = 16u << 20;
constexpr std::size_t bytes_per_type_part = 128;
constexpr std::size_t bytes_per_enumerant = 32;

/// Validates every type that an interface refers to, visiting each once. It uses a work list instead of
/// recursion, so a long chain of structs cannot overflow the stack.
class type_validator {
 public:
  void run(capnp::Schema root) {
    discover(root);
    for (std::size_t i = 0; i < types_.size(); ++i) {  // NOLINT(modernize-loop-convert): the list grows
      const auto type = types_[i];
      if (type.getProto().isStruct()) visit_fields(type.asStruct());
      if (type.getProto().isInterface()) visit_methods(type.asInterface());
    }
    // These checks recurse into referenced types, so they are safe only after the loop above has limited the
    // number and size of all types.
    for (const auto type : method_structs_) charge(fields_text(type).size());
    for (const auto type : types_)
      if (type.getProto().isStruct())
        for (const auto field : type.asStruct().getFields()) check_default(field);
  }

 private:
  void discover(capnp::Schema type) {
    if (!seen_.insert(type).second) return;
    types_.push_back(type);
    schema_bytes_ += type.getProto().totalSize().wordCount * sizeof(capnp::word);
    if (types_.size() > max_schema_types || schema_bytes_ > max_schema_bytes)
      throw invalid_schema{"the generic types expand to more than " + std::to_string(max_schema_types) +
                           " types or " + std::to_string(max_schema_bytes) + " bytes; split the service"};
  }

  void charge(std::size_t bytes) {
    description_bytes_ += bytes;
    if (description_bytes_ > max_description_bytes)
      throw invalid_schema{"the service's description would have more than " +
                           std::to_string(max_description_bytes) + " bytes; split the service"};
  }

  void visit_methods(capnp::InterfaceSchema interface) {
    for (const auto superclass : interface.getSuperclasses()) discover(superclass);
    for (const auto method : interface.getMethods()) {
      if (++method_count_ > max_schema_methods)
        throw invalid_schema{"the service has more than " + std::to_string(max_schema_methods) +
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
      (void)wire::item_type(field);  // Throws if the stream type is not generic.
      (void)wire::error_type(field);
    }
  }

  void visit_use(capnp::Schema owner, capnp::Type type) {
    std::vector<capnp::Type> parts{type};
    for (std::size_t i = 0; i < parts.size(); ++i) {
      if (parts.size() > max_type_parts)
        throw invalid_schema{wire::text_of(owner.getProto().getDisplayName()) + ": a type has more than " +
                             std::to_string(max_type_parts) + " nested lists and generic arguments"};
      const auto part = parts[i];
      charge(bytes_per_type_part);
      if (part.isList()) parts.push_back(part.asList().getElementType());
      if (part.isStruct()) visit_named(part.asStruct(), parts);
      if (part.isInterface()) visit_named(part.asInterface(), parts);
      if (!part.isEnum()) continue;
      visit_named(part.asEnum(), parts);
      for (const auto enumerant : part.asEnum().getEnumerants())
        charge(bytes_per_enumerant + json_name(enumerant.getProto()).size());
    }
  }

  /// Queues a struct, enum or interface for validation, and appends its generic arguments to `parts`.
  void visit_named(capnp::Schema type, std::vector<capnp::Type>& parts) {
    discover(type);
    const auto proto = type.getProto();
    charge(proto.getDisplayName().size());
    if (!proto.getIsGeneric()) return;
    for (const auto argument : type.getBrandArgumentsAtScope(proto.getId())) parts.push_back(argument);
  }

  /// Rejects a field whose default value is malformed, by reading all of the value. `capnp::SchemaLoader`
  /// checks only the kind of the value, and not the contents of a struct, list or string.
  void check_default(capnp::StructSchema::Field field) {
    if (!field.getProto().isSlot()) return;
    const auto value = field.getProto().getSlot().getDefaultValue();
    const auto outcome = wire::catch_kj_errors("has an invalid default value", [&] {
      if (value.isText()) (void)value.getText();
      if (value.isData()) (void)value.getData();
      if (value.isStruct() && !value.getStruct().isNull())
        read_all(value.getStruct().getAs<capnp::DynamicStruct>(field.getType().asStruct()));
      if (value.isList() && !value.getList().isNull())
        read_all(value.getList().getAs<capnp::DynamicList>(field.getType().asList()));
    });
    if (!outcome)
      throw invalid_schema{wire::text_of(field.getContainingStruct().getProto().getDisplayName()) +
                           ": field " + wire::text_of(field.getProto().getName()) + " " +
                           outcome.error().message};
  }

  /// Throws `kj::Exception` if any part of the value does not match its type.
  void read_all(const capnp::DynamicValue::Reader& value) {
    constexpr std::size_t bytes_per_value = 8;
    charge(bytes_per_value);
    if (value.getType() == capnp::DynamicValue::LIST)
      for (const auto element : value.as<capnp::DynamicList>()) read_all(element);
    if (value.getType() == capnp::DynamicValue::ENUM) {
      KJ_IF_MAYBE (enumerant, value.as<capnp::DynamicEnum>().getEnumerant())
        charge(json_name(enumerant->getProto()).size());
    }
    if (value.getType() != capnp::DynamicValue::STRUCT) return;
    const auto fields = value.as<capnp::DynamicStruct>();
    for (const auto field : fields.getSchema().getFields()) {
      charge(bytes_per_value + json_name(field.getProto()).size());
      if (fields.has(field)) read_all(fields.get(field));
    }
  }

  std::vector<capnp::Schema> types_;
  std::unordered_set<capnp::Schema, wire::schema_hash> seen_;
  std::vector<capnp::StructSchema> method_structs_;
  std::size_t method_count_ = 0;
  std::size_t schema_bytes_ = 0;
  std::size_t description_bytes_ = 0;
};

}  // namespace

void validate_loaded_types(capnp::Schema root) { type_validator().run(root); }

}  // namespace troupe::reflection
