// The union of several versions of a service's schema, which has every method and field that any of them has.
//
// Cap'n Proto types only grow, so a hand-written type gets the size of its largest version. A .proto file can
// also lose fields, so an imported type gets the fields of all versions, in a new layout. Each request
// carries its layout, and the replica converts it (proto_layout/layout.hpp).
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <capnp/message.h>
#include <capnp/schema.h>

namespace troupe::reflection {

/// The versions must have passed validation, must not misread each other, and must outlive this object. The
/// result is not validated.
class schema_union {
 public:
  /// Where versions differ, the earlier one wins. Differences that clients notice are added to `conflicts`.
  schema_union(capnp::InterfaceSchema first, std::set<std::string>& conflicts);
  void add(capnp::InterfaceSchema version);
  std::vector<capnp::schema::Node::Reader> nodes() const;

 private:
  using node = capnp::schema::Node::Reader;
  using node_map = std::map<std::uint64_t, node>;
  /// A field of an imported type. `oneof` and `oneof_node` are empty unless it is a member of one.
  struct imported_field {
    capnp::schema::Field::Reader field, oneof{};
    node oneof_node{};
  };

  static node_map nodes_of(capnp::InterfaceSchema version);
  static std::vector<imported_field> fields_of(node type, const node_map& source);
  /// Returns true if `wide` can hold every value of `narrow`, with the same encoding.
  bool can_hold(const imported_field& wide, const imported_field& narrow, const node_map& source) const;
  /// Adds a copy of `source` under `id`, or replaces the node with that id.
  capnp::schema::Node::Builder copy_as(std::uint64_t id, node source);
  void add_written(node newer);
  void report_renamed(node type, std::string_view name);
  void add_imported_fields(node other, const node_map& source);
  void lay_out(node type, const std::vector<imported_field>& fields);
  void add_imported_methods(node other, const node_map& source);

  std::uint64_t interface_id_, next_id_ = 1;  // The compiler's ids have their highest bit set.
  node_map nodes_;
  std::set<std::string>& conflicts_;
  capnp::MallocMessageBuilder arena_;
  std::deque<capnp::Orphan<capnp::schema::Node>> copies_;
};

}  // namespace troupe::reflection
