// What an import takes over from an earlier one: the ordinals, and the annotations that the user has added.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include <capnp/schema-parser.h>

#include "schema_parser.hpp"

namespace troupe::idl {

/// Thrown within the importer for something that it rejects. The reason names the declaration and the remedy.
struct refused_import {
  std::string reason;
};

/// Annotations as they are written in a schema, such as `$Troupe.expose(true)`.
using annotation_texts = std::vector<std::string>;

/// A field, an enum value, or the member `unset` of a oneof, which stands for the oneof.
struct previous_slot {
  std::string name{};
  std::int32_t number = 0;  // 0 for `unset`, and for the field that holds unknown fields
  /// The field's type, with "message" and "enum" in place of names, such as "List(message)". For a removed
  /// field it is that of the placeholder.
  std::string shape{};
  std::optional<std::size_t> oneof{};  // the ordinal of the oneof's member `unset`
  annotation_texts annotations{};
};

struct previous_struct {
  std::vector<previous_slot> slots;  // by ordinal
  annotation_texts annotations;
};

bool restricts_access(const annotation_texts& annotations);

struct previous_method {
  std::string name;  // in the .proto file
  bool is_removed = false;
  bool takes_stream = false;
  bool returns_stream = false;
  std::string layout;  // see `proto_layout::layout_of`
  annotation_texts annotations;
};

struct previous_service {
  std::vector<previous_method> methods;  // by ordinal
  annotation_texts annotations;
};

/// Collects earlier versions of declarations, by their full names in the .proto files. Its functions throw
/// `refused_import` if a schema was changed by hand in a way that an import would lose.
class previous_schema {
 public:
  previous_schema();

  /// Adds the declarations of an imported schema file, and the types that they use.
  void add_file(capnp::ParsedSchema file);
  /// Adds a service and the types that it uses. Does nothing if it was not imported. A declaration that a
  /// file has added stays as it is. Otherwise, the version with the most ordinals counts.
  void add_service(capnp::InterfaceSchema service, bool keeps_annotations);

  /// These return an empty value for a new declaration.
  previous_struct find_struct(const std::string& full_name) const;
  previous_service find_service(const std::string& full_name) const;
  annotation_texts file_annotations(const std::string& proto_name) const;
  bool is_in_a_file(const std::string& full_name) const { return names_from_files_.contains(full_name); }
  /// Returns the names of the services for which a file has an access rule, or which it hides.
  std::set<std::string> restricted_services() const;

 private:
  struct known_annotation {
    std::string name;                          // such as "$Troupe.expose"
    std::vector<std::string> enumerants = {};  // if its value is an enum
  };

  void add_declarations(capnp::ParsedSchema scope);
  void add_interface(capnp::InterfaceSchema service);
  void add_pending_structs();
  void add_slots(capnp::StructSchema scope, std::optional<capnp::StructSchema::Field> group,
                 previous_struct& output);
  std::string shape_of(capnp::Type type);
  bool should_replace(const std::string& name, std::size_t old_size, std::size_t new_size);
  annotation_texts user_annotations(capnp::List<capnp::schema::Annotation>::Reader annotations,
                                    capnp::Schema owner) const;

  std::map<std::uint64_t, known_annotation> known_annotations_;
  std::map<std::string, previous_struct> structs_;
  std::map<std::string, previous_service> services_;
  std::map<std::string, annotation_texts> files_;
  std::set<std::string> names_from_files_;
  // The state of the current call of `add_file` or `add_service`.
  bool is_from_file_ = false;
  bool keeps_annotations_ = false;
  std::vector<capnp::StructSchema> pending_;
};

}  // namespace troupe::idl
