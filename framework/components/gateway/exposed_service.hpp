// The public API of a service: the methods that a gateway's clients may call.
//
// A method's `$Troupe.expose` annotation decides whether it is exposed. A method without the annotation is
// exposed only if it matches a pattern in the option `gateway.expose`. Every protocol and route of the
// gateway gets its schemas in this form, so none of them can call, list or suggest a hidden method.
#pragma once

#include <algorithm>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "base/glob.hpp"
#include "gateway/protobuf/service_mapping.hpp"
#include "reflection/schema_resolver.hpp"

namespace troupe::gateway {

using reflection::interface_ptr;

/// `patterns` is the option `gateway.expose`.
inline bool is_exposed(const reflection::method_view& method, const std::vector<std::string>& patterns) {
  const auto name = method.info.service + "." + method.info.name;
  const auto matches = [&name](const std::string& pattern) { return glob_matches(pattern, name); };
  return method.expose.value_or(std::ranges::any_of(patterns, matches));
}

/// Thread-safe.
class exposed_service {
 public:
  /// `patterns` is the option `gateway.expose`. With `exposes_all`, neither they nor the annotations
  /// apply. REQUIRES: `schema` is not null.
  exposed_service(interface_ptr schema, const std::vector<std::string>& patterns, bool exposes_all = false)
      : schema_(std::move(schema)) {
    for (const auto& method : schema_->methods())
      if (exposes_all || is_exposed(method, patterns)) methods_.push_back(method);
  }

  const std::string& service() const { return schema_->service(); }
  /// Returns the exposed methods. If there are none, the whole service is hidden.
  const std::vector<reflection::method_view>& methods() const { return methods_; }
  /// Looks up an exposed method. Returns null if the method is hidden or does not exist.
  const reflection::method_view* find(std::string_view name) const {
    for (const auto& method : methods_)
      if (method.info.name == name) return &method;
    return nullptr;
  }
  const reflection::method_view* find_by_grpc_name(std::string_view name) const {
    for (const auto& method : methods_)
      if (protobuf::has_grpc_name(method, name)) return &method;
    return nullptr;
  }
  /// Returns the Protocol Buffers view of the exposed methods, which is built on first use. Returns an error
  /// if the service's name cannot be mapped.
  const result<std::shared_ptr<const protobuf::service_mapping>>& protobuf_mapping() const {
    std::call_once(mapping_once_,
                   [this] { mapping_ = protobuf::service_mapping::create(service(), methods_); });
    return *mapping_;
  }
  /// Returns the schema including the hidden methods. Use it only for the log, and never in a response.
  const reflection::interface_view& full_schema() const { return *schema_; }

 private:
  interface_ptr schema_;  // owns the types that `methods_` refers to
  std::vector<reflection::method_view> methods_;
  mutable std::once_flag mapping_once_;
  mutable std::optional<result<std::shared_ptr<const protobuf::service_mapping>>> mapping_;
};

using service_ptr = std::shared_ptr<const exposed_service>;
using service_result = result<service_ptr>;

}  // namespace troupe::gateway
