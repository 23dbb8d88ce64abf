#include "capabilities.hpp"

#include "wire/annotations.hpp"

namespace troupe::capnpc {

std::optional<std::string> capability_search::find(schema::Field::Reader field, const std::string& label) {
  return finish_search(search_field(field, label));
}

std::optional<std::string> capability_search::find(schema::Type::Reader type, const std::string& label) {
  return finish_search(search_type(type, label));
}

std::optional<std::string> capability_search::finish_search(std::optional<std::string> found) {
  if (!found) capability_free_.merge(visited_);
  visited_.clear();
  return found;
}

std::optional<std::string> capability_search::search_type(schema::Type::Reader type,
                                                          const std::string& label) {
  switch (type.which()) {
    case schema::Type::INTERFACE:
      if (type.getInterface().getTypeId() == wire::stream_id)
        return label + " is a stream, which is allowed only directly in a method's parameters or results";
      if (const auto id = type.getInterface().getTypeId();
          id == wire::state_map_id || id == wire::state_log_id)
        return label + " is a collection, which cannot leave its actor";
      return label + " has the interface type " + names_->path(type.getInterface().getTypeId());
    case schema::Type::LIST:
      return search_type(type.getList().getElementType(), "an element of " + label);
    case schema::Type::STRUCT:
      // Search the generic arguments first. `search_struct` caches its result by struct ID, which is the same
      // for all instantiations of a generic struct.
      if (auto found = search_brand(type.getStruct().getBrand(), label)) return found;
      return search_struct(type.getStruct().getTypeId());
    case schema::Type::ANY_POINTER:
      if (type.getAnyPointer().isUnconstrained() && type.getAnyPointer().getUnconstrained().isCapability())
        return label + " has the type Capability";
      return std::nullopt;
    default:
      return std::nullopt;
  }
}

std::optional<std::string> capability_search::search_field(schema::Field::Reader field,
                                                           const std::string& label) {
  if (field.isGroup()) return search_struct(field.getGroup().getTypeId());
  return search_type(field.getSlot().getType(), label);
}

std::optional<std::string> capability_search::search_struct(std::uint64_t id) {
  if (capability_free_.contains(id) || !visited_.insert(id).second) return std::nullopt;
  const auto owner = names_->path(id);
  for (const auto field : names_->node(id).getStruct().getFields())
    if (auto found = search_field(field, owner + "." + field.getName().cStr())) return found;
  return std::nullopt;
}

std::optional<std::string> capability_search::search_brand(schema::Brand::Reader brand,
                                                           const std::string& label) {
  for (const auto scope : brand.getScopes()) {
    if (!scope.isBind()) continue;
    for (const auto binding : scope.getBind())
      if (binding.isType())
        if (auto found = search_type(binding.getType(), "a type argument of " + label)) return found;
  }
  return std::nullopt;
}

}  // namespace troupe::capnpc
