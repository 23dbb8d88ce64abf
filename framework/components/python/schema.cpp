#include "python/schema.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>

#include "wire/annotations.hpp"
#include "wire/schemas/type_properties.hpp"
#include "wire/text.hpp"

namespace troupe::python {

namespace {

py::object name_of(const auto& member) { return to_str(wire::view_of(member.getProto().getName())); }

std::vector<const field_entry*> visible_fields(const type_entry& type) {
  std::vector<const field_entry*> visible;
  for (const auto& field : type.fields())
    if (!field.is_hidden && !field.is_opaque) visible.push_back(&field);
  return visible;
}

/// Returns true if the struct `field` leads back to its `parent` without a list or a map in between.
bool is_recursive(const type_entry& parent, const field_entry& field) {
  constexpr std::size_t max_types = 1000;  // a generic struct can lead to infinitely many
  if (field.type->form != value_form::structure || field.type->is_group) return false;
  std::vector reached{field.type};
  for (std::size_t i = 0; i < reached.size(); ++i) {
    if (reached[i] == &parent || i == max_types) return true;
    for (const auto& inner : reached[i]->fields())
      if (inner.type->form == value_form::structure && std::ranges::count(reached, inner.type) == 0)
        reached.push_back(inner.type);
  }
  return false;
}

bool is_nullable(const type_entry& parent, const field_entry& field) {
  return field.may_be_absent || is_recursive(parent, field);
}

/// Returns the names of the fields that lead to the key of a virtual actor. Empty for other services.
py::list actor_key_path(const reflection::method_view& method) {
  py::list path;
  if (method.info.policy == rpc::owner_policy)
    for (const auto field : method.affinity)
      if (!wire::wrapped_value(field.getContainingStruct())) path.append(name_of(field));
  return path;
}

py::object stream_parameter(const reflection::method_view& method) {
  for (const auto field : method.params.getFields())
    if (wire::item_type(field)) return name_of(field);
  return py::none();
}

}  // namespace

const bound_type& schema::bind(const type_entry& type) {
  if (const auto known = bound_.find(&type); known != bound_.end()) return known->second;
  const type_handle handle(shared_from_this(), type);
  bound_type bound{.python_class = py::module_::import("troupe._types").attr("class_of")(handle),
                   .key = handle.key()};
  if (type.form == value_form::structure) {
    const py::tuple names = bound.python_class.attr("__slots__");
    for (const auto* const field : visible_fields(type)) {
      const py::object name = names[bound.fields.size()];
      bound.by_name[name] = bound.fields.size();
      bound.fields.push_back({field, name, is_nullable(type, *field)});
    }
  } else {
    for (const auto& [name, member] : py::dict(bound.python_class.attr("__members__"))) {
      bound.by_name[name] = member.attr("value");
      bound.by_number[member.attr("value")] = member;
    }
  }
  // Python code has run above, so another thread may have added the type meanwhile.
  return bound_.try_emplace(&type, std::move(bound)).first->second;
}

py::list schema::describe_methods() {
  using namespace py::literals;
  const auto handle_of = [this](const type_entry* type) {
    return type != nullptr ? std::optional<type_handle>({shared_from_this(), *type}) : std::nullopt;
  };
  const auto has_default = [](auto field) { return reflection::has_explicit_default(field.getProto()); };
  py::list methods;
  for (const auto& method : view_->methods()) {
    const auto& types = method.entries;
    methods.append(py::dict(
        "index"_a = methods.size(), "idl_name"_a = to_str(method.info.name),
        "declaration"_a = to_str(method.signature()),
        "timeout"_a = std::chrono::duration<double>(method.info.traits.timeout).count(),
        "is_idempotent"_a = method.info.traits.idempotency != rpc::idempotency::none,
        "params"_a = handle_of(types.params),
        "results"_a = handle_of(method.has_result_values() ? types.results : nullptr),
        "error"_a = handle_of(method.error_type ? &types.params->table.of(*method.error_type) : nullptr),
        "sent_item"_a = handle_of(types.param_item), "received_item"_a = handle_of(types.result_item),
        "stream_parameter"_a = stream_parameter(method), "key_path"_a = actor_key_path(method),
        "key_has_default"_a = std::ranges::any_of(method.affinity, has_default)));
  }
  return methods;
}

type_handle::type_handle(std::shared_ptr<schema> owner, const type_entry& type)
    : owner_(std::move(owner)),
      type_(type.form == value_form::wrapper ? type.fields().front().type : &type) {}

const char* type_handle::kind() const {
  switch (type_->form) {
    case value_form::boolean:
      return "bool";
    case value_form::signed_integer:
    case value_form::unsigned_integer:
      return "int";
    case value_form::real:
      return "float";
    case value_form::text:
      return "str";
    case value_form::data:
      return "bytes";
    case value_form::enumeration:
    case value_form::proto_enum:
      return "enum";
    case value_form::list:
      return "list";
    case value_form::map:
      return "dict";
    case value_form::structure:
      return "struct";
    default:
      return "None";
  }
}

py::tuple type_handle::key() const {
  const auto type = type_->schema;
  const auto id = type.isEnum() ? type.asEnum().getProto().getId() : type.asStruct().getProto().getId();
  return py::make_tuple(id, to_str(reflection::type_name(type)));
}

std::vector<type_handle> type_handle::arguments() const {
  if (type_->form == value_form::list) return {{owner_, *type_->element}};
  if (type_->form != value_form::map) return {};
  const auto fields = type_->fields().front().type->element->fields();
  return {{owner_, *fields[0].type}, {owner_, *fields[1].type}};
}

py::list type_handle::fields() const {
  py::list described;
  if (type_->form == value_form::structure)
    for (const auto* const field : visible_fields(*type_))
      described.append(py::make_tuple(name_of(field->schema), type_handle(owner_, *field->type),
                                      is_nullable(*type_, *field), field->discriminant.has_value(),
                                      field->is_secret));
  return described;
}

py::list type_handle::values() const {
  py::list described;
  if (type_->form == value_form::enumeration)
    for (const auto value : type_->schema.asEnum().getEnumerants())
      described.append(py::make_tuple(name_of(value), value.getOrdinal()));
  if (type_->form == value_form::proto_enum)
    for (const auto& value : type_->fields())
      if (value.proto_number && !value.is_hidden)
        described.append(py::make_tuple(to_str(value.name), *value.proto_number));
  return described;
}

}  // namespace troupe::python
