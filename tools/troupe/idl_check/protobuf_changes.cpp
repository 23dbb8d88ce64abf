#include "protobuf_changes.hpp"

#include <algorithm>

#include "reflection/schema_text.hpp"
#include "wire/text.hpp"

namespace troupe::idl_check {

namespace {

using protobuf::proto_field;
using protobuf::proto_type;

const protobuf::proto_method* find_mapped(const result<protobuf::proto_file>& file,
                                          const reflection::method_view& method) {
  if (!file) return nullptr;
  const auto found = std::ranges::find(file->methods, &method, &protobuf::proto_method::source);
  return found == file->methods.end() ? nullptr : &*found;
}

std::string source_name(const proto_field& field) { return wire::text_of(field.source.getProto().getName()); }

const proto_field* find_by_source_name(const proto_type& message, const std::string& name) {
  const auto found = std::ranges::find(message.fields, name, source_name);
  return found == message.fields.end() ? nullptr : &*found;
}

/// Finds `field`, which belongs to the message `own`, in its other release `other`. Fields are matched by
/// name. Failing that, the field with the same number counts as a rename, unless its name also occurs in
/// `own`. Returns null if there is no match.
const proto_field* find_same_field(const proto_field& field, const proto_type& own, const proto_type& other) {
  if (const auto* same_name = find_by_source_name(other, source_name(field))) return same_name;
  const auto* same_number = other.find_field(field.number);
  return same_number != nullptr && find_by_source_name(own, source_name(*same_number)) == nullptr
             ? same_number
             : nullptr;
}

bool is_repeated_field(const proto_field& field) { return field.label == protobuf::field_label::repeated; }

std::string declared_type(const proto_field& field) {
  return (is_repeated_field(field) && field.map_entry == nullptr ? "repeated " : "") + type_text(field.type);
}

}  // namespace

protobuf_changes::protobuf_changes(const reflection::interface_view& before,
                                   const reflection::interface_view& after, std::vector<change>& changes)
    : before_(protobuf::map_service(before.service(), before.methods())),
      after_(protobuf::map_service(after.service(), after.methods())),
      changes_(changes) {}

void protobuf_changes::compare_method(const std::string& name, const reflection::method_view& before,
                                      const reflection::method_view& after) {
  if (before.expose == false) return;
  if (after.expose == false)
    return report(name, "no longer exposed, so clients of the gateway cannot call it");
  if (before.expose == true && !after.expose.has_value())
    report(name,
           "no longer marked with $Troupe.expose(true); clients can call it only if gateway.expose lists it");
  const auto* old_method = find_mapped(before_, before);
  if (old_method == nullptr) return;
  const auto* new_method = find_mapped(after_, after);
  if (new_method == nullptr)
    return report(name, after_ ? "can no longer be mapped to protobuf; run troupe idl proto for the reason"
                               : after_.error().message);
  if (old_method->name != new_method->name)
    report(name, "gRPC method " + describe_change(old_method->name, new_method->name) +
                     "; add a new method instead");
  if (before.result_item_type && after.result_item_type &&
      before.has_result_values() != after.has_result_values())
    report(name, std::string("the response stream ") + (after.has_result_values() ? "now" : "no longer") +
                     " starts with a message that has no item; add a new method instead");
  enqueue({old_method->request, new_method->request, name});
  enqueue({old_method->response, new_method->response, name + " -> "});
  if (const auto* old_error = old_method->error_type, *new_error = new_method->error_type;
      old_error != nullptr && new_error != nullptr) {
    if (old_error->name != new_error->name)
      report(name, "error details " + describe_change(old_error->name, new_error->name) +
                       ", so clients no longer recognize them");
    enqueue({old_error, new_error});
  }
  for (; !pending_.empty(); pending_.pop_front()) {
    const auto& types = pending_.front();
    types.before->is_enum() ? compare_enums(*types.before, *types.after) : compare_messages(types);
  }
}

void protobuf_changes::report(const std::string& location, const std::string& description) {
  changes_.push_back({breaks::protobuf, no_party, location, description});
}

void protobuf_changes::enqueue(type_pair types) {
  if (seen_.emplace(types.before, types.after).second) pending_.push_back(std::move(types));
}

void protobuf_changes::compare_messages(const type_pair& messages) {
  for (const auto& old_field : messages.before->fields) {
    const auto location =
        protobuf::field_location(messages.before->source, messages.list_name, source_name(old_field));
    const auto* new_field = find_same_field(old_field, *messages.before, *messages.after);
    if (new_field != nullptr && new_field->is_group == old_field.is_group)
      compare_fields(location, old_field, *new_field);
    else if (!messages.before->is_imported)  // Protobuf allows a field to be deleted.
      report(location, "no longer field " + std::to_string(old_field.number) +
                           " of its message; do not move fields into or out of a group or a named union");
  }
}

void protobuf_changes::compare_fields(const std::string& location, const proto_field& before,
                                      const proto_field& after) {
  if (before.number != after.number)
    report(location,
           "field number " + describe_change(std::to_string(before.number), std::to_string(after.number)));
  if (before.json_name != after.json_name)
    report(location, "JSON name " + describe_change(before.json_name, after.json_name) + "; keep it with " +
                         (after_->imported_descriptors ? "the option json_name" : "$Json.name"));
  if (!compare_types(before, after))
    report(location,
           describe_change(declared_type(before), declared_type(after)) + "; add a new field instead");
}

bool protobuf_changes::compare_types(const proto_field& before, const proto_field& after) {
  if (is_repeated_field(before) != is_repeated_field(after)) return false;
  const auto *old_type = before.type.named, *new_type = after.type.named;
  if (old_type == nullptr || new_type == nullptr) return type_text(before.type) == type_text(after.type);
  if (old_type->kind == proto_type::form::empty) return !new_type->is_enum();  // Void can gain fields.
  if (old_type->kind != new_type->kind) return false;
  // The mapping adds these messages itself, so a change in them is reported at the field that uses them.
  if (old_type->kind != proto_type::form::structure && !old_type->is_enum())
    return std::ranges::equal(
        old_type->fields, new_type->fields,
        [this](const auto& left, const auto& right) { return compare_types(left, right); });
  enqueue({old_type, new_type});
  return true;
}

void protobuf_changes::compare_enums(const proto_type& before, const proto_type& after) {
  const auto enumerants = before.source.asEnum().getEnumerants();
  for (capnp::uint i = 0; i < enumerants.size() && i < after.values.size(); ++i)
    if (before.values[i] != after.values[i])
      report(reflection::path_of(before.source) + "." + wire::text_of(enumerants[i].getProto().getName()),
             "JSON name " + describe_change(before.values[i], after.values[i]));
}

}  // namespace troupe::idl_check
