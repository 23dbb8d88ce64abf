#include "error_type.hpp"

#include "types.hpp"
#include "wire/annotations.hpp"

namespace troupe::capnpc {

bool is_error(schema::Field::Reader field) { return is_marker(field, wire::error_id); }

std::uint64_t read_error_type(schema::Node::Reader results, const node_names& names,
                              capability_search& capabilities,
                              const std::function<void(const char*, const std::string&)>& report) {
  std::uint64_t id = 0;
  for (const auto field : results.getStruct().getFields()) {
    if (!is_error(field)) continue;
    const auto* const name = field.getName().cStr();
    const auto type = marker_argument(field);
    // Tools and the gateway show the error under this name.
    if (member_name(field) != "error")
      report(name, "a method can have one Troupe.Error, and it must be named 'error'");
    else if (field.getDiscriminantValue() != schema::Field::NO_DISCRIMINANT)
      report(name, "a Troupe.Error cannot be a union member; move it out of the union");
    else if (!type || !type->isStruct() || names.node(type->getStruct().getTypeId()).getIsGeneric())
      report(name, "unsupported error type; use Error(T), where T is a non-generic struct");
    else if (const auto found = capabilities.find(*type, "the error"))
      report(name, "capabilities are not supported (" + *found + ")");
    else
      id = type->getStruct().getTypeId();
  }
  return id;
}

}  // namespace troupe::capnpc
