// The model of a service that was imported from a .proto file. Its messages are those of the descriptors that
// the schema embeds, and `$Proto.number` links their fields to those of the structs.
#pragma once

#include <span>
#include <string>

#include <troupe/reflection/interface_view.hpp>

#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

/// Thrown within `map_service` if the service cannot be mapped at all.
struct unmappable_service {
  std::string reason;
};

/// The part of `map_service` for imported services. The schema may be untrusted. Throws `unmappable_service`
/// if it does not match its descriptors. REQUIRES: the first of the `methods` has descriptors.
proto_file map_imported_service(const std::string& service, std::span<const reflection::method_view> methods);

}  // namespace troupe::protobuf
