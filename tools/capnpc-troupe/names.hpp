// Computes the C++ names that capnpc-c++ gives to declarations, so that generated code can refer to them.
//
// The rules follow capnpc-c++ 0.9.2: `$Cxx.name` overrides the name in the schema, a field name is
// capitalized after `get`, `set` or `init`, and a C++ keyword gets a trailing underscore. The tests verify
// these rules by compiling the golden files.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <capnp/schema-loader.h>
#include <capnp/schema.capnp.h>

#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace schema = capnp::schema;

/// Capitalizes the first letter, so that "add" becomes "Add".
std::string title_case(std::string_view name);

/// Appends an underscore if `name` is a C++ keyword or a common macro, so that "delete" becomes "delete_".
std::string safe_identifier(std::string_view name);

/// Returns the `$Cxx.name` of a method, field or parameter, or its name in the schema if it has none.
template <class Member>
std::string member_name(Member member);

/// Looks up the names of schema nodes. Every id must belong to a node that the loader has loaded.
class node_names {
 public:
  explicit node_names(const capnp::SchemaLoader& loader) : loader_(&loader) {}

  schema::Node::Reader node(std::uint64_t id) const { return loader_->get(id).getProto(); }
  /// Returns the ID of the file that declares a schema node. Returns 0 for the struct that the compiler
  /// creates for a method's inline parameter list, because that struct has no parent node.
  std::uint64_t file_of(std::uint64_t id) const;
  /// Returns the schema name relative to its file, such as "Outer.Inner".
  std::string path(std::uint64_t id) const;
  /// Returns the unqualified C++ name, such as "Inner". `$Cxx.name` is applied.
  std::string unqualified(std::uint64_t id) const;
  /// Returns the C++ name of a nested type, concatenated with those of its enclosing types: "OuterInner".
  std::string joined(std::uint64_t id) const;
  /// Returns the fully qualified C++ name, such as "::shop::Outer::Inner".
  std::string qualified(std::uint64_t id) const;
  /// Returns the file's `$Cxx.namespace`, or an empty string for the global namespace.
  std::string cpp_namespace(std::uint64_t file) const;

 private:
  const capnp::SchemaLoader* loader_;
};

inline constexpr std::uint64_t cxx_namespace_id = 0xb9c6f99ebf805f2cULL;
inline constexpr std::uint64_t cxx_name_id = 0xf264a779fef191ceULL;

template <class Member>
std::string member_name(Member member) {
  const auto renamed = wire::text_annotation(member.getAnnotations(), cxx_name_id);
  return renamed ? std::string(*renamed) : member.getName().cStr();
}

}  // namespace troupe::capnpc
