// Finds capabilities in a method's parameters and results, so that the generator can reject them.
//
// A capability refers to an object in one process. Troupe balances calls over replicas that can stop at any
// time, so it cannot keep such a reference valid.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "names.hpp"

namespace troupe::capnpc {

/// Searches a type depth-first for capabilities (references to interfaces), and handles recursive types.
/// Structs found to hold none are remembered and skipped in later searches.
class capability_search {
 public:
  explicit capability_search(const node_names& names) : names_(&names) {}

  /// Describes the first capability that the field or type can hold, such as "Item.callback has the interface
  /// type Callback". Returns nullopt if it holds none. `label` names the field or type in the description.
  std::optional<std::string> find(schema::Field::Reader field, const std::string& label);
  std::optional<std::string> find(schema::Type::Reader type, const std::string& label);

 private:
  std::optional<std::string> finish_search(std::optional<std::string> found);
  std::optional<std::string> search_type(schema::Type::Reader type, const std::string& label);
  std::optional<std::string> search_field(schema::Field::Reader field, const std::string& label);
  std::optional<std::string> search_struct(std::uint64_t id);
  std::optional<std::string> search_brand(schema::Brand::Reader brand, const std::string& label);

  const node_names* names_;
  std::set<std::uint64_t> visited_;          // The structs that the current search has visited.
  std::set<std::uint64_t> capability_free_;  // The structs that are known to hold no capability.
};

}  // namespace troupe::capnpc
