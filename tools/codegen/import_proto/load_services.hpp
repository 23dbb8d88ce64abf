// Loads imported services for reflection. A program that includes this header must also link the module
// `reflection`.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <troupe/reflection/interface_view.hpp>

#include "import.hpp"
#include "wire/annotations.hpp"

namespace troupe::idl {

/// Returns the services of `imported.schemas`, which do not refer to `imported`. Fails if one exceeds the
/// limits on a schema.
inline result<std::vector<reflection::interface_view>> load_services(const imported_schemas& imported) {
  std::vector<reflection::interface_view> services;
  for (const auto file : imported.schemas)
    for (const auto nested : file.getAllNested()) {
      const auto name =
          wire::text_annotation(nested.getProto().getAnnotations(), wire::service_annotation.id);
      if (!name) continue;
      auto service = reflection::interface_view::load(std::string(*name), nested.asInterface());
      if (!service) return service.error();
      services.push_back(*std::move(service));
    }
  return services;
}

}  // namespace troupe::idl
