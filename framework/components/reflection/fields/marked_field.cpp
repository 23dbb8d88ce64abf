#include "reflection/fields/marked_field.hpp"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <optional>

namespace troupe::reflection {

namespace {

bool is_marked(capnp::StructSchema::Field member, wire::known_annotation mark) {
  return wire::find_annotation(member.getProto().getAnnotations(), mark.id).has_value();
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
    marked_field found{{member}, is_in_union(member)};
    for (; index > 0; index = nodes_[index].parent) {
      found.path.push_back(*nodes_[index].parent_field);
      found.in_union |= is_in_union(found.path.back());
    }
    std::reverse(found.path.begin(), found.path.end());
    return found;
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
  for (const auto member : path)
    text.append(text.empty() ? "" : ".").append(member.getProto().getName().cStr());
  return text;
}

std::vector<marked_field> marked_fields(capnp::StructSchema schema, wire::known_annotation mark) {
  std::vector<marked_field> fields;
  struct_traversal groups(schema);
  for (std::size_t i = 0; i < groups.size(); ++i)
    for (const auto member : groups.type(i).getFields())
      if (member.getProto().isGroup())
        groups.enqueue(i, member);
      else if (is_marked(member, mark))
        fields.push_back(groups.path_to(i, member));
  return fields;
}

std::vector<marked_field> field_search::find(capnp::StructSchema params) {
  if (auto direct = marked_fields(params, mark_); !direct.empty()) return direct;
  struct_traversal structs(params);
  for (std::size_t i = 0; i < structs.size(); ++i)
    for (const auto member : structs.type(i).getFields()) {
      if (is_in_union(member)) continue;
      if (is_marked(member, mark_)) return {structs.path_to(i, member)};
      if (!member.getType().isStruct()) continue;
      const auto type = member.getType().asStruct().getProto();
      if (!type.getIsGeneric() && !unmarked_structs_.contains(type.getId())) structs.enqueue(i, member);
    }
  unmarked_structs_.merge(structs.visited());
  return {};
}

result<double> typical_amount(const marked_field& cost) {
  using type = capnp::schema::Type;
  const auto kind = cost.path.back().getType().which();
  if (kind < type::INT8 || kind > type::LIST)
    return error{code::invalid_argument, "this type cannot be a cost; mark a number, Text, Data or a list"};
  if (cost.in_union)
    return error{code::invalid_argument,
                 "a union member cannot be the cost; mark a field that is always set"};
  const auto value =
      wire::find_annotation(cost.path.back().getProto().getAnnotations(), wire::cost_annotation.id);
  if (!value || !value->isFloat64() || !std::isfinite(value->getFloat64()) || value->getFloat64() <= 0)
    return error{code::invalid_argument,
                 "$Troupe.cost needs a positive number: the amount that counts as one typical request"};
  return value->getFloat64();
}

}  // namespace troupe::reflection
