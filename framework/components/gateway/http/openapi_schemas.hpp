// Converts Cap'n Proto types to the JSON Schemas of an OpenAPI document.
//
// A schema allows everything that the JSON encoder writes, and nothing that the decoder rejects. It leaves
// out the decoder's alternative notations, such as an array of bytes for Data.
//
// Source: https://json-schema.org/draft/2020-12/json-schema-validation
#pragma once

#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <string>
#include <unordered_map>
#include <vector>

#include <capnp/schema.h>

#include "reflection/type_table.hpp"
#include "wire/annotations.hpp"

namespace troupe::gateway {

/// Builds the section `components/schemas` of one document. Each struct, enum and instantiation of a generic
/// struct becomes a named component, except for wrappers and maps. Services share a component if they have
/// the same version of its type.
///
/// The types must belong to an `interface_view` that outlives this object. Not thread-safe.
class openapi_schemas {
 public:
  using json = nlohmann::ordered_json;

  /// Adds the components of a type that requests use. They have no required fields, because a request may
  /// omit any but an actor's key, and the key's struct may have other uses. REQUIRES: `schema_of` has not
  /// been called.
  void add_request_type(capnp::Type type);
  /// Returns the JSON Schema of a type, which may refer to components.
  json schema_of(capnp::Type type);

  /// Adds a component that the gateway defines, named "troupe.`name`", and returns a reference to it. No type
  /// from a Cap'n Proto schema gets such a name.
  json add_builtin(const std::string& name, json schema);

  /// Returns all components that have been referred to, directly or indirectly.
  json build_components() &&;

 private:
  /// Returns the name of the component for a struct or an enum.
  std::string find_or_add_component(capnp::Schema type);
  void build_pending();
  json object_schema(capnp::StructSchema type);
  json map_schema(capnp::Type key, capnp::Type value);
  json field_schema(capnp::StructSchema::Field field);

  reflection::type_table types_;
  bool is_in_request_ = false;
  json components_ = json::object();
  std::unordered_map<capnp::Schema, std::string, wire::schema_hash> names_;
  /// For each name that is derived from a type, the different types that have it. The second one is called
  /// "NAME-2" in the document.
  std::map<std::string, std::vector<capnp::Schema>> namesakes_;
  /// The types whose component is not built yet. Recursion could overflow the stack on a long chain of
  /// structs.
  std::deque<capnp::Schema> pending_;
};

}  // namespace troupe::gateway
