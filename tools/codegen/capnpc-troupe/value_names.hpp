// Maps schema declarations and types to the C++ names of their value types.
//
// C++ cannot forward-declare a nested class, and a schema may use one before its parent. As in Protocol
// Buffers, every type is therefore defined at namespace scope, such as `Outer_Inner`, and its parent has an
// alias for it.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <capnp/schema.h>

#include "names.hpp"

namespace troupe::capnpc {

class value_names {
 public:
  /// `names` must outlive this object, and must know all of `nodes`.
  value_names(const node_names& names, capnp::List<schema::Node>::Reader nodes);

  /// Returns the declaration that contains `id`. For a method's inline list, that is the interface.
  std::uint64_t parent_of(std::uint64_t id) const;
  std::uint64_t file_of(std::uint64_t id) const;
  bool has_value_type(std::uint64_t id) const { return names_->has_values(file_of(id)); }

  /// Returns the name within the parent, such as "Inner" or "GetParams".
  std::string local_name(std::uint64_t id) const;
  /// Returns the name at namespace scope, such as "Outer_Inner".
  std::string flat_name(std::uint64_t id) const;
  /// Returns the flat name with its namespace, but without template arguments.
  std::string qualified(std::uint64_t id) const;
  /// Returns the template parameters of a declaration: those of its parents, and then its own.
  std::vector<std::string> parameters(std::uint64_t id) const;

  /// Returns the C++ type of a value, such as "std::vector<::shop::Item>".
  std::string type_of(capnp::Type type) const;
  /// Returns the types that a generic struct is instantiated with, in the order of `parameters`.
  std::vector<capnp::Type> arguments_of(capnp::StructSchema type) const;

 private:
  struct inline_list {
    std::uint64_t interface_id;
    std::string name;
  };

  std::string struct_type(capnp::StructSchema type) const;

  const node_names* names_;
  std::map<std::uint64_t, inline_list> inline_lists_;
};

/// Returns "<A, B>", or an empty string if there are no `arguments`. Each gets `prefix`, such as "class ".
std::string template_list(const std::vector<std::string>& arguments, const std::string& prefix = "");

/// Returns the type of the innermost elements of a list, or `type` itself if it is not a list.
capnp::Type innermost_type(capnp::Type type);

}  // namespace troupe::capnpc
