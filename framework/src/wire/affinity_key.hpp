// Finds the field of a method's parameters that is marked with `$Troupe.affinityKey`.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <capnp/schema.h>

namespace troupe::wire {

/// A parameter field that is annotated with `$Troupe.affinityKey`, so that calls are routed by its value.
struct marked_field {
  /// The enclosing groups and struct fields, outermost first, followed by the marked field. Never empty.
  std::vector<capnp::StructSchema::Field> path;
  bool in_union = false;  // True if any field on the path is a union member.

  /// Returns the dotted path, such as "owner.id".
  std::string name() const;
};

/// Returns the `$Troupe.affinityKey` fields of a struct and its groups, without descending into other
/// structs.
std::vector<marked_field> marked_fields(capnp::StructSchema schema);

/// Finds the parameter field that holds a method's affinity key, by which calls are routed. Reuse one object
/// for many methods: it remembers the structs that contain no key, and searches each only once.
class affinity_search {
 public:
  /// Returns the parameters that are marked `$Troupe.affinityKey`. Marking several is a schema error; callers
  /// use the first. If no parameter is marked, returns the least deeply nested marked field inside a struct
  /// parameter, such as `User.id` for `rename(user :User)`. That search skips generic structs, lists and
  /// union members.
  std::vector<marked_field> find_keys(capnp::StructSchema params);

 private:
  std::set<std::uint64_t> keyless_structs_;  // Ids of structs that contain no key at any depth.
};

}  // namespace troupe::wire
