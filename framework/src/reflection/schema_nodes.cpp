#include "reflection/schema_nodes.hpp"

#include <cstddef>
#include <cstdint>
#include <unordered_set>

namespace troupe::reflection {

namespace {

class collector {
 public:
  void add(capnp::InterfaceSchema interface) {
    if (!note(interface)) return;
    for (const auto super : interface.getSuperclasses()) add(super);
    for (const auto method : interface.getMethods()) {
      add(method.getParamType());
      add(method.getResultType());
    }
  }

  std::vector<capnp::Schema> take() { return std::move(found_); }

 private:
  /// Of a generic struct each use is looked at, as each has arguments of its own; it is one node.
  void add(capnp::StructSchema type) {
    if (uses_.size() >= uses_max || !uses_.insert(type.hashCode()).second) return;
    note(type);
    for (const auto field : type.getFields()) add(field.getType());
  }

  void add(capnp::Type type) {
    while (type.isList()) type = type.asList().getElementType();
    if (type.isStruct())
      add(type.asStruct());
    else if (type.isEnum())
      note(type.asEnum());
    else if (type.isInterface())
      add_use(type.asInterface());
  }

  /// A stream's items are named by its arguments alone.
  void add_use(capnp::InterfaceSchema type) {
    add(type);
    if (!type.getProto().getIsGeneric()) return;
    for (const auto argument : type.getBrandArgumentsAtScope(type.getProto().getId())) add(argument);
  }

  bool note(capnp::Schema schema) {
    if (!seen_.insert(schema.getProto().getId()).second) return false;
    found_.push_back(schema);
    return true;
  }

  /// A generic that nests itself in new arguments has no end of them.
  static constexpr std::size_t uses_max = 10'000;

  std::unordered_set<std::size_t> uses_;
  std::unordered_set<std::uint64_t> seen_;
  std::vector<capnp::Schema> found_;
};

}  // namespace

std::vector<capnp::Schema> schema_nodes(capnp::InterfaceSchema interface) {
  collector found;
  found.add(interface);
  return found.take();
}

}  // namespace troupe::reflection
