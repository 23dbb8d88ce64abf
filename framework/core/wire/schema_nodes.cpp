#include "wire/schema_nodes.hpp"

#include <cstddef>
#include <cstdint>
#include <queue>
#include <unordered_set>

#include <capnp/message.h>

#include <troupe/ids.hpp>

namespace troupe::reflection {

namespace {

class node_collector {
 public:
  /// Visits the fields of all structs. This uses a queue, because a chain of structs can be too long for
  /// recursion.
  std::vector<capnp::Schema> collect(capnp::Schema root) {
    root.getProto().isStruct() ? add(root.asStruct()) : add(root.asInterface());
    for (; !unvisited_.empty(); unvisited_.pop())
      for (const auto field : unvisited_.front().getFields()) add(field.getType());
    return std::move(nodes_);
  }

 private:
  void add(capnp::InterfaceSchema interface) {
    if (!add_node(interface)) return;
    for (const auto superclass : interface.getSuperclasses()) add(superclass);
    for (const auto method : interface.getMethods()) {
      add(method.getParamType());
      add(method.getResultType());
    }
  }

  /// Collects a struct's schema node, and queues its fields. Each instantiation of a generic struct,
  /// such as `Box(A)` and `Box(B)`, is visited separately, because it refers to different types.
  void add(capnp::StructSchema type) {
    if (instantiations_.size() >= max_instantiations || !instantiations_.insert(type.hashCode()).second)
      return;
    add_node(type);
    unvisited_.push(type);
  }

  void add(capnp::Type type) {
    while (type.isList()) type = type.asList().getElementType();
    if (type.isStruct())
      add(type.asStruct());
    else if (type.isEnum())
      add_node(type.asEnum());
    else if (type.isInterface())
      add_with_arguments(type.asInterface());
  }

  /// Collects an interface and its generic arguments. The arguments are needed because this may be the
  /// schema's only reference to them, as with the item type `T` of a `Stream(T)`.
  void add_with_arguments(capnp::InterfaceSchema type) {
    add(type);
    if (!type.getProto().getIsGeneric()) return;
    for (const auto argument : type.getBrandArgumentsAtScope(type.getProto().getId())) add(argument);
  }

  // Returns false if the node was already collected.
  bool add_node(capnp::Schema schema) {
    if (!node_ids_.insert(schema.getProto().getId()).second) return false;
    nodes_.push_back(schema);
    return true;
  }

  /// The maximum number of struct instantiations to visit. A limit is needed because a generic struct that
  /// contains itself with different type arguments has infinitely many.
  static constexpr std::size_t max_instantiations = 10'000;

  std::unordered_set<std::size_t> instantiations_;
  std::unordered_set<std::uint64_t> node_ids_;
  std::queue<capnp::StructSchema> unvisited_;
  std::vector<capnp::Schema> nodes_;
};

}  // namespace

std::vector<capnp::Schema> schema_nodes(capnp::Schema root) { return node_collector().collect(root); }

std::uint64_t schema_digest(capnp::InterfaceSchema interface) {
  std::uint64_t digest = 0;
  for (const auto& node : schema_nodes(interface)) {
    const auto words = capnp::canonicalize(node.getProto());
    digest = hash_of(words.begin(), words.asBytes().size(), digest);
  }
  return digest;
}

}  // namespace troupe::reflection
