#include "service_schema.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include <capnp/message.h>
#include <google/protobuf/descriptor.h>

#include "base/glob.hpp"
#include "gateway/protobuf/wire_fields.hpp"
#include "server/authorization/authorization_policy.hpp"
#include "wire/annotations.hpp"
#include "wire/schema_nodes.hpp"
#include "wire/text.hpp"

namespace troupe::attach {

namespace {

/// Returns the `$Troupe.allow` annotations as `method_descriptor::allow` has them.
std::string allow_rules_of(wire::annotation_list annotations) {
  std::string joined;
  for (const auto annotation : annotations)
    if (annotation.getId() == wire::allow_annotation.id)
      joined.append(joined.empty() ? "" : security::authorization_policy::annotation_separator)
          .append(wire::view_of(annotation.getValue().getText()));
  return joined;
}

result<idl::proto_set> read_embedded_protos(const options& config) {
  reflected_files embedded;
  for (const auto& file : config.schemas) {
    idl::schema_parser parser({{config.import_paths.begin(), config.import_paths.end()}});
    const auto schema = parser.parse(file);
    if (!schema) return schema.error();
    for (const auto nested : schema->getAllNested()) {
      const auto annotations = nested.getProto().getAnnotations();
      const auto set = wire::find_annotation(annotations, wire::proto_descriptors_annotation.id);
      if (!set) continue;
      embedded.services.emplace_back(
          wire::text_annotation(annotations, wire::service_annotation.id).value_or(""));
      for (auto& descriptor : protobuf::wire_fields(wire::bytes_of(set->getData())).strings(1))
        embedded.descriptors.push_back(std::move(descriptor));
    }
  }
  return idl::load_descriptors(embedded.descriptors, embedded.services);
}

}  // namespace

bool is_selected(const std::string& service, const options& config) {
  constexpr std::array built_in = {"grpc.health.*", "grpc.reflection.*", "grpc.channelz.*",
                                   "xds.service.orca.*"};
  const auto matches = [&service](const auto& pattern) { return glob_matches(pattern, service); };
  return std::ranges::none_of(built_in, matches) &&
         (config.services.empty() || std::ranges::any_of(config.services, matches));
}

result<idl::proto_set> read_protos(const options& config) {
  if (!config.protos.empty())
    return idl::parse_protos({config.protos.begin(), config.protos.end()},
                             {{config.import_paths.begin(), config.import_paths.end()}});
  if (config.descriptor_set.empty()) return read_embedded_protos(config);
  const auto set = idl::read_from_disk(config.descriptor_set);
  if (!set) return error{code::invalid_argument, config.descriptor_set + " is not a readable file"};
  return idl::load_descriptor_set(*set);
}

std::vector<std::string> selected_services(const idl::proto_set& protos, const options& config) {
  std::vector<std::string> names;
  for (const auto* const file : protos.files)
    for (int i = 0; i < file->service_count(); ++i)
      if (std::string name(file->service(i)->full_name()); is_selected(name, config))
        names.push_back(std::move(name));
  return names;
}

service_schema::service_schema(reflection::interface_view imported,
                               std::shared_ptr<const protobuf::service_mapping> mapping)
    : view_(std::move(imported)), mapping_(std::move(mapping)) {
  const auto interface = view_.schema().getProto();
  const auto declared_methods = view_.schema().getMethods();
  is_removed_ = std::make_unique<bool[]>(declared_methods.size());
  for (const auto declared : declared_methods) {
    const auto ordinal = declared.getOrdinal();
    auto& added = methods_.emplace_back();
    auto& described = descriptors_.emplace_back(
        method_descriptor{interface.getId(), ordinal, wire::view_of(declared.getProto().getName())});
    const auto* const view = view_.find(interface.getId(), ordinal);
    if (view != nullptr)
      added = {mapping_->find(view->proto_name), "/" + view_.service() + "/" + std::string(view->proto_name)};
    is_removed_[ordinal] = added.mapping == nullptr;
    if (is_removed_[ordinal]) continue;
    auto& allow = allow_rules_.emplace_back(allow_rules_of(declared.getProto().getAnnotations()));
    if (allow.empty()) allow = allow_rules_of(interface.getAnnotations());
    described.traits = view->info.traits;
    described.takes_stream = view->param_item_type.has_value();
    described.is_streaming = view->param_item_type || view->result_item_type;
    described.allow = allow;
    described.layout = view->info.layout;
  }
  descriptor_ = {.id = interface.getId(),
                 .service = view_.service(),
                 .methods = descriptors_,
                 .policy = view_.policy(),
                 .unimplemented_methods = {is_removed_.get(), descriptors_.size()},
                 .loaded = this};
}

loaded_interface::cost_function service_schema::cost_function_of(const method_descriptor& described) const {
  const auto* const view = view_.find(described.interface_id, described.ordinal);
  if (view == nullptr || view->cost.empty()) return {};
  return [view](capnp::AnyPointer::Reader params) {
    return reflection::cost_amount(*view, params.getAs<capnp::DynamicStruct>(view->params)) /
           view->typical_cost;
  };
}

bool service_schema::equals(const service_schema& other) const {
  return std::ranges::equal(
      reflection::schema_nodes(view_.schema()), reflection::schema_nodes(other.view_.schema()),
      [](capnp::Schema a, capnp::Schema b) {
        return capnp::AnyStruct::Reader(a.getProto()).equals(b.getProto()) == capnp::Equality::EQUAL;
      });
}

}  // namespace troupe::attach
