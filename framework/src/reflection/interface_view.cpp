#include <algorithm>

#include <kj/exception.h>

#include <troupe/affinity.hpp>
#include <troupe/detail/wire/kj_errors.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "base/escape.hpp"
#include "reflection/schema_nodes.hpp"
#include "reflection/schema_text.hpp"
#include "reflection/schema_validation.hpp"
#include "wire/affinity_key.hpp"
#include "wire/annotations.hpp"

namespace troupe::reflection {

namespace {

std::optional<capnp::StructSchema::Field> marked_by(const wire::known_annotation& what,
                                                    capnp::StructSchema in) {
  for (const auto field : in.getFields())
    if (wire::find_annotation(field.getProto().getAnnotations(), what.id)) return field;
  return std::nullopt;
}

/// Whether affinity_key can read the field from any message. The code generator rejects other keys.
bool is_usable_key(const wire::marked_field& key) {
  constexpr std::size_t depth_max = 64;  // Cap'n Proto's default nesting limit
  const auto type = key.path.back().getType();
  return !key.in_union && key.path.size() <= depth_max && !type.isInterface() && !type.isList();
}

error unreadable_schema(const std::string& service, const std::string& reason) {
  return {code::data_loss, printable("the schema of " + service + " cannot be read: " + reason)};
}

}  // namespace

std::string method_view::signature() const {
  return info.name + " " + fields_text(params) + " -> " + fields_text(results);
}

result<interface_view> interface_view::load(const std::string& service, std::uint64_t interface_id,
                                            capnp::List<capnp::schema::Node>::Reader nodes) {
  return load_all(service, interface_id, nodes);
}

result<interface_view> interface_view::load(const std::string& service, capnp::InterfaceSchema known) {
  std::vector<capnp::schema::Node::Reader> nodes;
  for (const auto& each : schema_nodes(known)) nodes.push_back(each.getProto());
  return load_all(service, known.getProto().getId(), nodes);
}

template <class Nodes>
result<interface_view> interface_view::load_all(const std::string& service, std::uint64_t interface_id,
                                                const Nodes& nodes) {
  interface_view made;
  made.service_ = service;
  made.loader_ = std::make_unique<capnp::SchemaLoader>();
  try {
    node_validator validator;
    for (const auto node : nodes) validator.add(node);
    validator.finish();
    for (const auto node : nodes) made.loader_->load(node);
    const auto interface = made.loader_->get(interface_id).asInterface();
    validate_loaded_types(interface);
    // The service's own, also for the methods that it inherits.
    made.policy_ = wire::declared_policy(interface.getProto().getAnnotations());
    std::vector<std::uint64_t> seen;
    made.add_methods(interface, seen);
    made.schema_ = interface;
  } catch (const invalid_schema& problem) {
    return unreadable_schema(service, problem.reason);
  } catch (const kj::Exception& problem) {
    return unreadable_schema(service, wire::reason_of(problem));
  }
  return made;
}

void interface_view::add_methods(capnp::InterfaceSchema of, std::vector<std::uint64_t>& seen) {
  const auto declaring = of.getProto();
  if (std::find(seen.begin(), seen.end(), declaring.getId()) != seen.end()) return;
  seen.push_back(declaring.getId());
  wire::affinity_search keys;
  for (const auto declared : of.getMethods()) {
    const auto proto = declared.getProto();
    method_view one;
    one.info.service = service_;
    one.info.name = proto.getName().cStr();
    one.info.interface_id = declaring.getId();
    one.info.ordinal = declared.getOrdinal();
    // What makes no sense to this program, as a newer one wrote it, counts as not said.
    one.info.traits = wire::read_traits(declaring.getAnnotations(), proto.getAnnotations()).traits;
    one.info.policy = policy_;
    one.params = declared.getParamType();
    one.results = declared.getResultType();
    for (const auto field : one.results.getFields())
      if (const auto item = wire::item_type(field)) one.result_item_type = item;
    for (const auto field : one.params.getFields())
      if (const auto item = wire::item_type(field)) one.param_item_type = item;
    const auto after = marked_by(wire::resume_annotation, one.params);
    if (after && one.result_item_type && one.result_item_type->isStruct())
      if (const auto at = marked_by(wire::position_annotation, one.result_item_type->asStruct());
          at && at->getType() == after->getType())
        one.resume_fields.emplace(*after, *at);
    if (auto marked = keys.in(one.params); !marked.empty() && is_usable_key(marked.front()))
      one.affinity = std::move(marked.front().path);
    methods_.push_back(std::move(one));
  }
  for (const auto super : of.getSuperclasses()) add_methods(super, seen);
}

const method_view* interface_view::find(std::string_view name) const {
  for (const auto& one : methods_)
    if (one.info.name == name) return &one;
  return nullptr;
}

const method_view* interface_view::find(std::uint64_t interface_id, std::uint16_t ordinal) const {
  for (const auto& one : methods_)
    if (one.info.interface_id == interface_id && one.info.ordinal == ordinal) return &one;
  return nullptr;
}

std::optional<std::uint64_t> affinity_key(const method_view& called, capnp::DynamicStruct::Reader params) {
  if (called.affinity.empty()) return std::nullopt;
  auto inside = params;
  for (std::size_t i = 0; i + 1 < called.affinity.size(); ++i)
    inside = inside.get(called.affinity[i]).as<capnp::DynamicStruct>();
  const auto value = inside.get(called.affinity.back());
  switch (value.getType()) {
    case capnp::DynamicValue::BOOL:
      return affinity_of(value.as<bool>());
    case capnp::DynamicValue::INT:
      return affinity_of(value.as<std::int64_t>());
    case capnp::DynamicValue::UINT:
      return affinity_of(value.as<std::uint64_t>());
    case capnp::DynamicValue::ENUM:
      return affinity_of(value.as<capnp::DynamicEnum>().getRaw());
    case capnp::DynamicValue::TEXT:
      return affinity_of(value.as<capnp::Text>());
    case capnp::DynamicValue::DATA:
      return affinity_of(value.as<capnp::Data>());
    default:
      return std::nullopt;
  }
}

std::string affinity_name(const method_view& called) { return wire::marked_field{called.affinity}.name(); }

}  // namespace troupe::reflection
