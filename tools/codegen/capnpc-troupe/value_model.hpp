// The generator's intermediate representation of value types: the plain C++ structs and enums of a schema.
#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "struct_graph.hpp"
#include "value_names.hpp"

namespace troupe::capnpc {

/// One data member. The numbers have the meaning of those in `detail::field_info`.
struct value_field {
  std::string visit_as;  // The visitor's function: "scalar", "pointer", "group" or "choice".
  std::string name;
  std::string type;
  std::string default_value;    // An expression, or empty if the default is zero or empty.
  bool is_recursive = false;    // True if `type` may be incomplete where the member is declared.
  bool may_be_omitted = false;  // True if the schema declares a default, or makes the field optional.
  std::uint32_t offset = 0;
  std::uint64_t default_bits = 0;
  std::size_t default_bytes = 0;
  bool is_secret = false;
};

struct value_alias {
  std::string name;
  std::string target;
  std::vector<std::string> parameters = {};  // Those of an alias template.
};

struct value_constant {
  std::string name;
  std::string type;
  std::string value;
};

struct value_type {
  enum class category {
    enumeration,
    structure,
    group,         // A group, or the wrapper of a union member.
    union_member,  // The wrapper of a union member that is not a group. It has at most the field `value`.
    named_union,   // Derives from the type of its only field, which is a `std::variant`.
    large_union,   // Likewise, but the source file defines its special member functions.
    scope,         // An interface, which holds only aliases.
  };

  category kind = category::structure;
  std::string name;          // At namespace scope, such as "Outer_Inner".
  std::string display_name;  // For logs, such as "Inner".
  std::vector<std::string> parameters = {};
  std::vector<value_alias> aliases = {};
  std::vector<value_constant> constants = {};
  std::vector<value_field> fields = {};
  std::vector<std::string> enumerants = {};
  std::vector<std::int32_t> numbers = {};  // Those of the enumerants. Empty unless the enum was imported.
  std::uint64_t id = 0;                    // This and the following members are set for a `structure`.
  std::uint16_t data_words = 0;
  std::uint16_t pointers = 0;
  bool is_proto_message = false;    // See `wire::is_proto_message`.
  bool is_uncommitted = false;      // See `$Proto.uncommitted`.
  bool has_compiled_codec = false;  // See `detail::has_compiled_codec`.
};

/// The value types of one schema file.
struct value_file {
  std::vector<value_type> types;  // Each comes after the types that it needs.
  std::vector<value_constant> constants;
  std::set<std::uint64_t> used_files;  // The other files whose value types these use.
};

class value_reader {
 public:
  /// The arguments must outlive this object.
  value_reader(const capnp::SchemaLoader& loader, const node_names& nodes, const value_names& names,
               problem_sink report)
      : loader_(loader), nodes_(nodes), names_(names), graph_(loader, names), report_(std::move(report)) {}

  /// Validates the file's structs, and returns its value types. A zero-copy-only file has none.
  value_file read_file(std::uint64_t file);
  /// Returns the members of a struct that has no groups or unions, such as a method's inline list.
  std::vector<value_field> read_plain_fields(std::uint64_t id);

 private:
  void check_declarations(std::uint64_t id);
  std::vector<std::uint64_t> children_of(std::uint64_t id) const;
  void add_declaration(std::uint64_t id);
  void add_enum(std::uint64_t id);
  void add_struct(std::uint64_t id);
  bool is_enum(std::uint64_t id) const;
  value_type start_type(std::uint64_t id, value_type::category kind);
  std::vector<value_constant> constants_of(std::uint64_t scope);
  void read_fields(std::uint64_t id, std::uint64_t owner, value_type& target);
  value_field read_union(std::uint64_t id, std::uint64_t owner, value_type& target);
  value_field read_slot(capnp::StructSchema::Field field, std::uint64_t owner);
  std::string add_group(capnp::StructSchema::Field field, std::uint64_t owner, const std::string& name);
  void check_names(std::uint64_t id, const value_type& type);
  void note_uses_of_list(capnp::StructSchema list);
  void note_use(capnp::Type type);

  const capnp::SchemaLoader& loader_;
  const node_names& nodes_;
  const value_names& names_;
  struct_graph graph_;
  problem_sink report_;
  std::uint64_t file_id_ = 0;
  value_file file_;
  std::set<std::uint64_t> visited_;
};

}  // namespace troupe::capnpc
