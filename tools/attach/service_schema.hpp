// Turns the server's .proto files into schemas that a node can host. The functions read files, and may take
// seconds.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>
#include <vector>

#include <troupe/interface.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "gateway/protobuf/service_mapping.hpp"
#include "import_proto/proto_set.hpp"
#include "options.hpp"

namespace troupe::attach {

/// Returns true if `service` is to be hosted: it matches `options::services`, and is not part of gRPC itself.
bool is_selected(const std::string& service, const options& config);

/// What server reflection has returned.
struct reflected_files {
  std::vector<std::string> services;
  std::vector<std::string> descriptors;  // serialized `FileDescriptorProto`s
};

/// Reads the files that --proto or --descriptor-set names, or else the descriptors that the files of --schema
/// embed.
result<idl::proto_set> read_protos(const options& config);
/// Returns the full names of the services in `protos` for which `is_selected` is true.
std::vector<std::string> selected_services(const idl::proto_set& protos, const options& config);

/// One version of a service's schema. Immutable.
class service_schema final : private loaded_interface {
 public:
  struct method {
    const protobuf::method_mapping* mapping = nullptr;  // null if the method was removed
    std::string path{};                                 // "/SERVICE/METHOD"
  };

  /// `mapping` is that of the methods of `imported`.
  service_schema(reflection::interface_view imported,
                 std::shared_ptr<const protobuf::service_mapping> mapping);
  service_schema(const service_schema&) = delete;
  service_schema& operator=(const service_schema&) = delete;

  const reflection::interface_view& view() const { return view_; }
  /// Removed methods keep their place in the descriptor, so that a method has the same statistics in each
  /// version.
  const interface_descriptor& descriptor() const { return descriptor_; }
  /// Returns null if this version has no such method.
  const method* find(std::uint16_t ordinal) const {
    return ordinal < methods_.size() && methods_[ordinal].mapping != nullptr ? &methods_[ordinal] : nullptr;
  }
  bool equals(const service_schema& other) const;

 private:
  capnp::InterfaceSchema schema() const override { return view_.schema(); }
  cost_function cost_function_of(const method_descriptor& described) const override;

  reflection::interface_view view_;
  std::shared_ptr<const protobuf::service_mapping> mapping_;
  std::vector<method> methods_;
  std::deque<std::string> allow_rules_;
  std::vector<method_descriptor> descriptors_;
  std::unique_ptr<bool[]> is_removed_;
  interface_descriptor descriptor_;
};

}  // namespace troupe::attach
