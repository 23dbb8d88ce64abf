// Finds the field of a method's parameters that is marked with an annotation, such as `$Troupe.affinityKey`.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include <capnp/schema.h>

#include "wire/annotations.hpp"

namespace troupe::reflection {

struct marked_field {
  /// The enclosing groups and struct fields, outermost first, followed by the marked field. Never empty.
  std::vector<capnp::StructSchema::Field> path;
  bool in_union = false;  // True if any field on the path is a union member.

  /// Returns the dotted path, such as "owner.id".
  std::string name() const;
};

/// Returns the marked fields of a struct and its groups, without descending into other structs.
std::vector<marked_field> marked_fields(capnp::StructSchema schema, wire::known_annotation mark);

/// Finds the parameter field that has an annotation. Reuse one object for many methods: it remembers the
/// structs that contain no such field, and searches each only once.
class field_search {
 public:
  explicit field_search(wire::known_annotation mark) : mark_(mark) {}

  /// Returns the marked parameters. Marking several is a schema error; callers use the first. If no parameter
  /// is marked, returns the least deeply nested marked field inside a struct parameter, such as `User.id` for
  /// `rename(user :User)`. That search skips generic structs, lists and union members.
  std::vector<marked_field> find(capnp::StructSchema params);

 private:
  wire::known_annotation mark_;
  std::set<std::uint64_t> unmarked_structs_;  // Ids of structs that contain no marked field at any depth.
};

/// For a field with `$Troupe.cost`, returns the amount that counts as one request. Returns `invalid_argument`
/// if the field's type or the annotation's value is unsuitable.
result<double> typical_amount(const marked_field& cost);

}  // namespace troupe::reflection
