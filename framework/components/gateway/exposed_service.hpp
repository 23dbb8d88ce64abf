// The public API of a service: the methods that a gateway's clients may call.
//
// A method's `$Troupe.expose` annotation decides whether it is exposed. A method without the annotation is
// exposed only if it matches a pattern in the option `gateway.expose`. Every protocol and route of the
// gateway gets its schemas in this form, so none of them can call, list or suggest a hidden method.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/ids.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::gateway {

using interface_ptr = std::shared_ptr<const reflection::interface_view>;

/// Thread-safe.
class exposed_service {
 public:
  /// `patterns` is the option `gateway.expose`. With `exposes_all`, neither they nor the annotations
  /// apply. REQUIRES: `schema` is not null.
  exposed_service(interface_ptr schema, const std::vector<std::string>& patterns, bool exposes_all = false);

  const std::string& service() const { return schema_->service(); }
  /// Returns the exposed methods. If there are none, the whole service is hidden.
  const std::vector<reflection::method_view>& methods() const { return methods_; }
  /// Looks up an exposed method. Returns null if the method is hidden or does not exist.
  const reflection::method_view* find(std::string_view name) const;
  const reflection::method_view* find_by_grpc_name(std::string_view name) const;
  /// Returns the Protocol Buffers view of the exposed methods, which is built on first use. Returns an error
  /// if the service's name cannot be mapped.
  const result<std::shared_ptr<const protobuf::service_mapping>>& protobuf_mapping() const;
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
