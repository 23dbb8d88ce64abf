#include "gateway/exposed_service.hpp"

#include <algorithm>
#include <utility>

#include "base/glob.hpp"

namespace troupe::gateway {

exposed_service::exposed_service(interface_ptr schema, const std::vector<std::string>& patterns,
                                 bool exposes_all)
    : schema_(std::move(schema)) {
  for (const auto& method : schema_->methods()) {
    const auto name = service() + "." + method.info.name;
    const auto matches = [&name](const std::string& pattern) { return glob_matches(pattern, name); };
    if (exposes_all || method.expose.value_or(std::any_of(patterns.begin(), patterns.end(), matches)))
      methods_.push_back(method);
  }
}

const reflection::method_view* exposed_service::find(std::string_view name) const {
  for (const auto& method : methods_)
    if (method.info.name == name) return &method;
  return nullptr;
}

const reflection::method_view* exposed_service::find_by_grpc_name(std::string_view name) const {
  for (const auto& method : methods_)
    if (protobuf::has_grpc_name(method, name)) return &method;
  return nullptr;
}

const result<std::shared_ptr<const protobuf::service_mapping>>& exposed_service::protobuf_mapping() const {
  std::call_once(mapping_once_,
                 [this] { mapping_ = protobuf::service_mapping::create(service(), methods_); });
  return *mapping_;
}

}  // namespace troupe::gateway
