#include <algorithm>
#include <set>
#include <span>

#include <kj/exception.h>

#include <troupe/actor_key.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "proto_layout/layout.hpp"
#include "reflection/fields/marked_field.hpp"
#include "reflection/schema_text.hpp"
#include "reflection/schema_union.hpp"
#include "reflection/type_table.hpp"
#include "wire/annotations.hpp"
#include "wire/kj_errors.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/schemas/misreads.hpp"
#include "wire/schemas/schema_validation.hpp"
#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

std::optional<capnp::StructSchema::Field> find_annotated_field(const wire::known_annotation& annotation,
                                                               capnp::StructSchema type) {
  for (const auto field : type.getFields())
    if (wire::find_annotation(field.getProto().getAnnotations(), annotation.id)) return field;
  return std::nullopt;
}

constexpr std::size_t max_field_depth = 64;  // Cap'n Proto's default nesting limit

/// REQUIRES: `path` is not empty.
capnp::DynamicValue::Reader read_path(capnp::DynamicStruct::Reader parent,
                                      const std::vector<capnp::StructSchema::Field>& path) {
  for (std::size_t i = 0; i + 1 < path.size(); ++i) parent = parent.get(path[i]).as<capnp::DynamicStruct>();
  return parent.get(path.back());
}

/// Applies `convert` to the affinity key in `params`. Returns an empty result if there is no key.
template <class Result>
Result convert_affinity(const method_view& method, capnp::DynamicStruct::Reader params, const auto& convert) {
  if (method.affinity.empty()) return {};
  const auto value = read_path(params, method.affinity);
  switch (value.getType()) {
    case capnp::DynamicValue::BOOL:
      return convert(value.as<bool>());
    case capnp::DynamicValue::INT:
      return convert(value.as<std::int64_t>());
    case capnp::DynamicValue::UINT:
      return convert(value.as<std::uint64_t>());
    case capnp::DynamicValue::ENUM:
      return convert(value.as<capnp::DynamicEnum>().getRaw());
    case capnp::DynamicValue::TEXT:
      return convert(value.as<capnp::Text>());
    case capnp::DynamicValue::DATA:
      return convert(value.as<capnp::Data>());
    default:
      return {};
  }
}

/// Returns true if the field `key` can serve as the affinity key (the value that calls are routed by): it
/// must be present in every message, and must not be a list or a capability. The code generator enforces this
/// too, but a peer's schema is untrusted.
bool is_usable_key(const marked_field& key) {
  const auto type = key.path.back().getType();
  return !key.in_union && key.path.size() <= max_field_depth && !type.isInterface() && !type.isList();
}

/// Reads `$Troupe.expose`. A repeated annotation, or a value of the wrong type, counts as false.
std::optional<bool> read_expose(wire::annotation_list annotations) {
  const auto value = wire::find_annotation(annotations, wire::expose_annotation.id);
  if (!value) return std::nullopt;
  return value->isBool() && value->getBool() && !wire::is_repeated(annotations, wire::expose_annotation.id);
}

/// Returns whether `$Troupe.allow` lists "anonymous", or nullopt if there is no such annotation.
std::optional<bool> read_allows_anonymous(wire::annotation_list annotations) {
  const auto value = wire::find_annotation(annotations, wire::allow_annotation.id);
  if (!value) return std::nullopt;
  return value->isText() && !wire::is_repeated(annotations, wire::allow_annotation.id) &&
         (" " + std::string(value->getText().cStr()) + " ").find(" anonymous ") != std::string::npos;
}

void read_proto_origin(capnp::InterfaceSchema::Method declared, method_view& method) {
  const auto descriptors = wire::find_annotation(
      declared.getContainingInterface().getProto().getAnnotations(), wire::proto_descriptors_annotation.id);
  if (!descriptors || !descriptors->isData()) return;
  method.proto_descriptors = wire::bytes_of(descriptors->getData());
  method.proto_name =
      wire::text_annotation(declared.getProto().getAnnotations(), wire::proto_name_annotation.id)
          .value_or("");
}

/// Hides the methods that an interface with `$Troupe.expose(false)` inherits, directly or indirectly.
/// `is_hidden` is true if such an interface extends `interface`. `seen` holds the arguments of earlier calls.
void hide_inherited_methods(capnp::InterfaceSchema interface, bool is_hidden,
                            std::vector<method_view>& methods,
                            std::set<std::pair<std::uint64_t, bool>>& seen) {
  const auto node = interface.getProto();
  if (!seen.emplace(node.getId(), is_hidden).second) return;
  if (is_hidden)
    for (auto& method : methods)
      if (method.info.interface_id == node.getId()) method.expose = false;
  const bool hides_bases = is_hidden || !read_expose(node.getAnnotations()).value_or(true);
  for (const auto base : interface.getSuperclasses())
    hide_inherited_methods(base, hides_bases, methods, seen);
}

/// Gives `merged` the settings of the oldest of `versions` that has the method.
void take_oldest_settings(method_view& merged, const std::vector<const interface_view*>& versions,
                          std::set<std::string>& conflicts) {
  std::vector<const method_view*> same;
  for (const auto* const version : versions)
    if (const auto* const counterpart = version->find_counterpart(merged)) same.push_back(counterpart);
  if (same.empty()) return void(merged.expose = false);
  const auto& oldest = *same.front();
  const auto has_method = [&](const auto* version) { return version->find_counterpart(merged) != nullptr; };
  merged.first_version =
      static_cast<std::size_t>(std::ranges::find_if(versions, has_method) - versions.begin());
  merged.expose = oldest.expose;
  merged.allows_anonymous = oldest.allows_anonymous;
  merged.is_read_only = oldest.is_read_only;
  merged.info.traits = oldest.info.traits;
  merged.info.ordinal = oldest.info.ordinal;
  if (oldest.affinity.empty()) merged.affinity.clear();
  auto& traits = merged.info.traits;
  for (const auto* const other : same) {
    if (other->expose != oldest.expose)
      conflicts.insert(merged.info.name + " has different values of $Troupe.expose, so the oldest applies");
    // An imported method's ordinal is only a hint for routing. All replicas that have it announce the lowest.
    merged.info.ordinal = std::min(merged.info.ordinal, other->info.ordinal);
    traits.idempotency = std::min(traits.idempotency, other->info.traits.idempotency);
  }
}

/// Returns a description of the first message that `candidate` and one of `older` read differently.
std::optional<std::string> find_first_misread(const std::vector<const interface_view*>& older,
                                              const interface_view& candidate) {
  for (const auto* const version : older)
    if (auto misreads = find_misreads(version->schema(), candidate.schema()); !misreads.empty())
      return std::move(misreads.front().description);
  return std::nullopt;
}

}  // namespace

std::string method_view::signature() const {
  return info.name + " " + fields_text(params) + " -> " + fields_text(results);
}

bool method_view::has_result_values() const {
  return results.getFields().size() > (result_item_type ? 1u : 0u) + (error_type ? 1u : 0u);
}

result<interface_view> interface_view::load(const std::string& service, std::uint64_t interface_id,
                                            capnp::List<capnp::schema::Node>::Reader nodes) {
  return load_all(service, interface_id, nodes);
}

result<interface_view> interface_view::load(const std::string& service, capnp::InterfaceSchema compiled) {
  std::vector<capnp::schema::Node::Reader> nodes;
  for (const auto& node : schema_nodes(compiled)) nodes.push_back(node.getProto());
  return load_all(service, compiled.getProto().getId(), nodes);
}

template <class Nodes>
result<interface_view> interface_view::load_all(const std::string& service, std::uint64_t interface_id,
                                                const Nodes& nodes) {
  interface_view view;
  view.service_ = service;
  view.loader_ = std::make_unique<capnp::SchemaLoader>();
  view.types_ = std::make_shared<type_table>();
  try {
    const auto interface = load_validated(*view.loader_, interface_id, nodes).asInterface();
    // The load-balancing policy declared on the service's interface also applies to inherited methods.
    view.policy_ = wire::declared_policy(interface.getProto().getAnnotations());
    std::vector<std::uint64_t> seen;
    std::size_t layout_bytes = 0;
    view.add_methods(interface, seen, layout_bytes);
    std::set<std::pair<std::uint64_t, bool>> visited;
    hide_inherited_methods(interface, false, view.methods_, visited);
    view.schema_ = interface;
  } catch (const invalid_schema& failure) {
    return unreadable_schema(service, failure.reason);
  } catch (const kj::Exception& failure) {
    return unreadable_schema(service, wire::describe_exception(failure));
  }
  return view;
}

result<interface_view> interface_view::merge(const std::vector<const interface_view*>& versions,
                                             const std::function<bool(const interface_view&)>& is_usable) {
  const auto& oldest = *versions.front();
  std::vector included{&oldest};
  std::set<std::string> conflicts;
  auto merged = load(oldest.service(), oldest.schema());
  if (!merged) return merged;
  for (const auto* const newer : std::span(versions).subspan(1)) {
    if (const auto misread = find_first_misread(included, *newer)) {
      conflicts.insert("a newer version gets no calls that it would misread (" + *misread + ")");
      continue;
    }
    included.push_back(newer);
    result<interface_view> extended = error{code::data_loss, ""};
    (void)kj::runCatchingExceptions([&] {
      schema_union all(oldest.schema(), conflicts);
      for (const auto* const version : std::span(included).subspan(1)) all.add(version->schema());
      extended = load_all(oldest.service(), oldest.schema().getProto().getId(), all.nodes());
    });
    if (extended && (!is_usable || is_usable(*extended))) {
      merged = std::move(extended);
    } else {
      included.pop_back();
      conflicts.insert("the versions cannot be combined, so clients cannot use the additions of a newer one");
    }
  }
  for (auto& method : merged->methods_) take_oldest_settings(method, versions, conflicts);
  for (const auto& conflict : conflicts)
    merged->conflicts_ +=
        (merged->conflicts_.empty() ? "complete the rollout, or roll it back: " : "; ") + conflict;
  return merged;
}

void interface_view::add_methods(capnp::InterfaceSchema interface, std::vector<std::uint64_t>& seen,
                                 std::size_t& layout_bytes) {
  const auto interface_node = interface.getProto();
  if (std::find(seen.begin(), seen.end(), interface_node.getId()) != seen.end()) return;
  seen.push_back(interface_node.getId());
  field_search keys(wire::affinity_annotation), costs(wire::cost_annotation);
  for (const auto declared : interface.getMethods()) {
    const auto proto = declared.getProto();
    if (wire::is_removed(proto.getAnnotations())) continue;
    method_view method;
    method.info.service = service_;
    method.info.name = proto.getName().cStr();
    method.info.interface_id = interface_node.getId();
    method.info.ordinal = declared.getOrdinal();
    // Ignore annotation values that cannot be parsed, because a newer version may have written them.
    method.info.traits = wire::read_traits(interface_node.getAnnotations(), proto.getAnnotations(),
                                           policy_ == rpc::owner_policy)
                             .traits;
    method.is_read_only = method.info.traits.idempotency == rpc::idempotency::read_only;
    method.info.policy = policy_;
    method.info.layout = proto_layout::layout_of(declared);
    // Each method repeats the layout of the types that it uses, so the size of the schema is no bound.
    if ((layout_bytes += method.info.layout.size()) > 4 * max_schema_bytes)
      throw invalid_schema{"its methods use too many fields in total; split the service"};
    method.expose = read_expose(proto.getAnnotations());
    if (!method.expose) method.expose = read_expose(interface_node.getAnnotations());
    method.allows_anonymous =
        read_allows_anonymous(proto.getAnnotations())
            .value_or(read_allows_anonymous(interface_node.getAnnotations()).value_or(false));
    if (seen.size() == 1) read_proto_origin(declared, method);
    method.declaration = declared;
    method.params = declared.getParamType();
    method.results = declared.getResultType();
    method.error_type = wire::declared_error_type(method.results);
    for (const auto field : method.results.getFields())
      if (const auto item = wire::item_type(field)) method.result_item_type = item;
    for (const auto field : method.params.getFields())
      if (const auto item = wire::item_type(field)) method.param_item_type = item;
    method.entries = {&types_->of(method.params), &types_->of(method.results),
                      method.param_item_type ? &types_->of(*method.param_item_type) : nullptr,
                      method.result_item_type ? &types_->of(*method.result_item_type) : nullptr};
    const auto resume_field = find_annotated_field(wire::resume_annotation, method.params);
    if (resume_field && method.result_item_type && method.result_item_type->isStruct())
      if (const auto position_field =
              find_annotated_field(wire::position_annotation, method.result_item_type->asStruct());
          position_field && position_field->getType() == resume_field->getType())
        method.resume_fields.emplace(*resume_field, *position_field);
    if (auto marked = keys.find(method.params); !marked.empty() && is_usable_key(marked.front()))
      method.affinity = std::move(marked.front().path);
    if (auto marked = costs.find(method.params);
        !marked.empty() && marked.front().path.size() <= max_field_depth)
      if (const auto typical = typical_amount(marked.front()))
        method.cost = std::move(marked.front().path), method.typical_cost = *typical;
    methods_.push_back(std::move(method));
  }
  for (const auto superclass : interface.getSuperclasses()) add_methods(superclass, seen, layout_bytes);
}

const method_view* interface_view::find(std::string_view name) const {
  for (const auto& method : methods_)
    if (method.info.name == name) return &method;
  return nullptr;
}

const method_view* interface_view::find(std::uint64_t interface_id, std::uint16_t ordinal) const {
  for (const auto& method : methods_)
    if (method.info.interface_id == interface_id && method.info.ordinal == ordinal) return &method;
  return nullptr;
}

const method_view* interface_view::find_counterpart(const method_view& other) const {
  if (other.proto_name.empty()) return find(other.info.interface_id, other.info.ordinal);
  const auto found = std::ranges::find(methods_, other.proto_name, &method_view::proto_name);
  return found != methods_.end() ? &*found : nullptr;
}

void interface_view::set_readers(const std::weak_ptr<const detail::schema_filter>& readers) {
  for (auto& method : methods_) method.info.readers = readers;
}

std::optional<std::uint64_t> affinity_key(const method_view& method, capnp::DynamicStruct::Reader params) {
  return convert_affinity<std::optional<std::uint64_t>>(method, params,
                                                        [](auto key) { return affinity_of(key); });
}

std::string affinity_text(const method_view& method, capnp::DynamicStruct::Reader params) {
  return convert_affinity<std::string>(method, params, [](auto key) { return actor_key_of(key).text; });
}

std::string affinity_name(const method_view& method) { return marked_field{method.affinity}.name(); }

double cost_amount(const method_view& method, capnp::DynamicStruct::Reader params) {
  const auto value = read_path(params, method.cost);
  switch (value.getType()) {
    case capnp::DynamicValue::TEXT:
      return static_cast<double>(value.as<capnp::Text>().size());
    case capnp::DynamicValue::DATA:
      return static_cast<double>(value.as<capnp::Data>().size());
    case capnp::DynamicValue::LIST:
      return value.as<capnp::DynamicList>().size();
    default:
      return value.as<double>();
  }
}

std::string cost_text(const method_view& method) {
  if (method.cost.empty()) return {};
  return marked_field{method.cost}.name() + " / " + kj::str(method.typical_cost).cStr();
}

}  // namespace troupe::reflection
