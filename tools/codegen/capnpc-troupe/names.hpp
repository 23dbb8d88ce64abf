// Computes the C++ names that capnpc-c++ gives to declarations, so that generated code can refer to them.
//
// The rules follow capnpc-c++ 0.9.2: `$Cxx.name` overrides the name in the schema, a field name is
// capitalized after `get`, `set` or `init`, and a C++ keyword gets a trailing underscore. The tests verify
// these rules by compiling the golden files.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/schema-loader.h>
#include <capnp/schema.capnp.h>

#include "wire/annotations.hpp"

namespace troupe::capnpc {

namespace schema = capnp::schema;

/// Capitalizes the first letter, so that "add" becomes "Add".
std::string title_case(std::string_view name);

/// Turns "userID" into "user_id".
std::string snake_case(std::string_view name);

/// Formats an id or a bit pattern as a C++ literal.
std::string hex(std::uint64_t value);

/// Appends an underscore if `name` is a C++ keyword or a common macro, so that "delete" becomes "delete_".
std::string safe_identifier(std::string_view name);

/// Returns the `$Cxx.name` of a method, field or parameter, or its name in the schema if it has none.
template <class Member>
std::string member_name(Member member);

/// Returns the name of a field or an enumerant in a value type.
template <class Member>
std::string value_identifier(Member member) {
  return safe_identifier(snake_case(member_name(member)));
}

/// The inline namespace of the types of an imported file. Without it, they would have the same symbols as the
/// classes that protoc generates, such as the well-known types in libprotobuf.
inline constexpr std::string_view imported_namespace = "imported";
/// Returns true for a file that `troupe idl import` has written.
bool is_imported(schema::Node::Reader file);
/// Returns true for a file with `$Proto.uncommitted`.
bool is_uncommitted(schema::Node::Reader file);
/// Returns false for a file with `$Troupe.zeroCopyOnly`, and for Cap'n Proto's own files.
bool has_values(schema::Node::Reader file);
/// Returns the namespace of the file's Readers and Builders, which is empty for the global namespace.
std::string capnp_namespace(schema::Node::Reader file);

/// Receives a diagnostic of the form "PROBLEM; REMEDY" about a declaration, or about its member if `member`
/// is not empty.
using problem_sink =
    std::function<void(std::uint64_t declaration, const std::string& member, const std::string& problem)>;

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
  /// Returns an interface and its ancestors in depth-first order, without duplicates.
  std::vector<std::uint64_t> lineage(std::uint64_t id) const;
  /// Returns the unqualified C++ name, such as "Inner". `$Cxx.name` is applied.
  std::string unqualified(std::uint64_t id) const;
  /// Returns the C++ name of a nested type, concatenated with those of its enclosing types: "OuterInner".
  std::string joined(std::uint64_t id) const;
  /// Returns the fully qualified name of the Cap'n Proto class, such as "::shop::zero_copy::Outer::Inner".
  std::string qualified(std::uint64_t id) const;
  /// Returns the file's `$Cxx.namespace`, followed by `imported_namespace` if it is imported. Returns an
  /// empty string for the global namespace.
  std::string value_namespace(std::uint64_t file) const;
  bool has_values(std::uint64_t file) const { return capnpc::has_values(node(file)); }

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
