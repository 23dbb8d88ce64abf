// Checks that two versions of a method that was imported from a .proto file read each other's messages.
//
// Replicas convert such messages by field number (proto_layout/layout.hpp), so Cap'n Proto's ordinals and
// offsets do not matter. The rules are those of protobuf's "Updating A Message Type". Of the changes that it
// calls conditionally safe, only those are accepted after which a value either arrives intact or fails the
// call: between 32 and 64 bits, between an enum and a signed integer, and between string and bytes.
#pragma once

#include <cstdint>
#include <deque>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <capnp/schema.h>

#include "wire/schemas/type_changes.hpp"

namespace troupe::idl_check {

/// Reports only `wire` changes. Throws `kj::Exception` if a schema is malformed.
class imported_changes {
 public:
  /// `changes` receives the findings, and must outlive this object.
  explicit imported_changes(std::vector<change>& changes) : changes_(changes) {}

  /// Compares the request and the response of the method `name`, and all types reachable from them.
  void compare_method(const std::string& name, const method_types& before, const method_types& after);

 private:
  struct value;

  void add(const std::string& location, const std::string& description) {
    changes_.push_back({breaks::wire, all_callers, location, description});
  }
  void enqueue(capnp::StructSchema before, capnp::StructSchema after);
  /// Compares two messages, or two enums.
  void compare_structs(capnp::StructSchema before, capnp::StructSchema after);
  /// Returns false if one type cannot be read as the other.
  bool compare_values(const value& before, const value& after);

  std::vector<change>& changes_;
  std::deque<std::pair<capnp::StructSchema, capnp::StructSchema>> pending_;
  std::set<std::pair<std::uint64_t, std::uint64_t>> seen_;  // the ids of the pairs that were queued
};

}  // namespace troupe::idl_check
