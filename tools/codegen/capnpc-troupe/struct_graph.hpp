// Which structs refer to which. C++ needs to know this for two reasons: a struct must be defined before it
// is used by value, and a field through which a struct contains itself needs a `troupe::box`.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "value_names.hpp"

namespace troupe::capnpc {

/// Whether to follow only the fields that C++ stores in place, or also lists and maps.
enum class edges : bool { in_place, all };

/// A group counts as a part of its struct. Structs without a value type, wrappers and maps are left out.
class struct_graph {
 public:
  /// The arguments must outlive this object.
  struct_graph(const capnp::SchemaLoader& loader, const value_names& names)
      : loader_(&loader), names_(&names) {}

  /// Returns the structs that `type` names. The arguments of a generic struct count as stored in place.
  std::vector<std::uint64_t> named_by(capnp::Type type, edges kind) const;
  /// Returns the structs that the fields of the struct `id` name.
  std::vector<std::uint64_t> used_by(std::uint64_t id, edges kind) const;
  /// Returns `from`, and the structs that it uses directly or indirectly.
  const std::set<std::uint64_t>& reachable_from(std::uint64_t from, edges kind);
  /// Returns true if `from` is `to`, or uses it directly or indirectly.
  bool reaches(std::uint64_t from, std::uint64_t to, edges kind);
  bool reaches(capnp::Type from, std::uint64_t to, edges kind);
  /// Returns true if `id` is a generic struct whose fields lead to ever larger generic arguments.
  bool expands_forever(std::uint64_t id) const;

 private:
  const capnp::SchemaLoader* loader_;
  const value_names* names_;
  std::map<std::pair<std::uint64_t, edges>, std::set<std::uint64_t>> reachable_;  // a cache
};

}  // namespace troupe::capnpc
