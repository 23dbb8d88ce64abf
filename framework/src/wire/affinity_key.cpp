#include "wire/affinity_key.hpp"

#include <algorithm>
#include <cstddef>
#include <optional>

#include "wire/annotations.hpp"

namespace troupe::wire {

namespace {

bool is_marked(capnp::StructSchema::Field member) {
  return find_annotation(member.getProto().getAnnotations(), affinity_annotation.id).has_value();
}

bool is_in_union(capnp::StructSchema::Field member) {
  return member.getProto().getDiscriminantValue() != capnp::schema::Field::NO_DISCRIMINANT;
}

/// A breadth-first traversal of a struct and its nested types. Each type is visited once, so recursive types
/// terminate. It is iterative, so an untrusted schema cannot overflow the stack.
class struct_traversal {
 public:
  explicit struct_traversal(capnp::StructSchema root)
      : visited_{root.getProto().getId()}, nodes_{{root, {}, 0}} {}

  std::size_t size() const { return nodes_.size(); }
  capnp::StructSchema type(std::size_t index) const { return nodes_[index].type; }
  void enqueue(std::size_t index, capnp::StructSchema::Field member) {
    const auto type = member.getType().asStruct();
    if (visited_.insert(type.getProto().getId()).second) nodes_.push_back({type, member, index});
  }
  marked_field path_to(std::size_t index, capnp::StructSchema::Field member) const {
    marked_field key_field{{member}, is_in_union(member)};
    for (; index > 0; index = nodes_[index].parent) {
      key_field.path.push_back(*nodes_[index].parent_field);
      key_field.in_union |= is_in_union(key_field.path.back());
    }
    std::reverse(key_field.path.begin(), key_field.path.end());
    return key_field;
  }
  std::set<std::uint64_t>& visited() { return visited_; }

 private:
  struct node {
    capnp::StructSchema type;
    std::optional<capnp::StructSchema::Field> parent_field;  // Empty for the root.
    std::size_t parent;
  };
  std::set<std::uint64_t> visited_;
  std::vector<node> nodes_;
};

}  // namespace

std::string marked_field::name() const {
  std::string text;
  for (const auto member : path) {
    if (!text.empty()) text += ".";
    text += member.getProto().getName().cStr();
  }
  return text;
}

std::vector<marked_field> marked_fields(capnp::StructSchema schema) {
  std::vector<marked_field> fields;
  struct_traversal groups(schema);
  for (std::size_t i = 0; i < groups.size(); ++i)
    for (const auto member : groups.type(i).getFields())
      if (member.getProto().isGroup())
        groups.enqueue(i, member);
      else if (is_marked(member))
        fields.push_back(groups.path_to(i, member));
  return fields;
}

std::vector<marked_field> affinity_search::find_keys(capnp::StructSchema params) {
  if (auto direct_keys = marked_fields(params); !direct_keys.empty()) return direct_keys;
  struct_traversal structs(params);
  for (std::size_t i = 0; i < structs.size(); ++i)
    for (const auto member : structs.type(i).getFields()) {
      if (is_in_union(member)) continue;
      if (is_marked(member)) return {structs.path_to(i, member)};
      if (!member.getType().isStruct()) continue;
      const auto type = member.getType().asStruct().getProto();
      if (!type.getIsGeneric() && !keyless_structs_.contains(type.getId())) structs.enqueue(i, member);
    }
  keyless_structs_.merge(structs.visited());
  return {};
}

}  // namespace troupe::wire
