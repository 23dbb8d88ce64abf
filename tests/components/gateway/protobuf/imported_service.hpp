// The services of a .proto file, imported in memory and mapped.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "gateway/protobuf/service_mapping.hpp"
#include "import_proto/load_services.hpp"

namespace protobuf_test {

/// A file system in memory, by path.
using file_texts = std::map<std::filesystem::path, std::string>;

inline troupe::idl::schema_source source_of(file_texts files) {
  return {{"."}, [files = std::move(files)](const std::filesystem::path& path) {
            const auto found = files.find(path.lexically_normal());
            return found != files.end() ? std::optional(found->second) : std::nullopt;
          }};
}

/// Throws if the import fails.
struct imported_services {
  explicit imported_services(troupe::idl::proto_set parsed)
      : protos(std::move(parsed)),
        views(troupe::idl::load_services(troupe::idl::import_protos(protos).value()).value()) {
    for (const auto& view : views)
      mappings.push_back(troupe::protobuf::service_mapping::create(view.service(), view.methods()).value());
  }
  /// Imports a file of tests/components/gateway/protobuf/protos.
  explicit imported_services(const std::string& name)
      : imported_services(troupe::idl::parse_protos({PROTOS_DIR "/" + name}, {{PROTOS_DIR}}).value()) {}

  /// Returns a method of the first service.
  const troupe::protobuf::method_mapping& method(const std::string& name) const {
    return *mappings.front()->find(name);
  }

  troupe::idl::proto_set protos;
  std::vector<troupe::reflection::interface_view> views;
  std::vector<std::shared_ptr<const troupe::protobuf::service_mapping>> mappings;
};

}  // namespace protobuf_test
