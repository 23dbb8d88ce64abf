// Validation of schemas that come from peers.
//
// capnp::SchemaLoader is not safe on untrusted input. Its offset checks overflow, it accepts groups that
// contain themselves, and it allows any bytes in names. These checks make a schema safe to load, to print,
// and to read and build messages with.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <capnp/schema-loader.h>
#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

#include <troupe/result.hpp>

#include "base/escape.hpp"

namespace troupe::reflection {

/// The limit on the total size of a service's schema nodes. Each instantiation of a generic type counts
/// separately.
inline constexpr std::size_t max_schema_bytes = 4u << 20;
/// The limit on the number of structs, groups, enums and interfaces, including each generic instantiation.
inline constexpr std::size_t max_schema_types = 4096;
/// The limit on the methods of all interfaces that a service inherits or refers to.
inline constexpr std::size_t max_schema_methods = 2048;

bool is_pointer(capnp::schema::Type::Reader type);
/// Returns the size of a field of this type.
std::uint64_t width_in_bits(capnp::schema::Type::Reader type);

/// Thrown by `node_validator` and `validate_loaded_types` for an invalid schema. They throw `kj::Exception`
/// instead if the Cap'n Proto message that holds the schema is malformed.
struct invalid_schema {
  /// Names the invalid type and describes the problem. It is safe to print.
  std::string reason;
};

/// Returns the `data_loss` error for the schema of `service`.
inline error unreadable_schema(const std::string& service, const std::string& reason) {
  return {code::data_loss,
          escape_control_characters("invalid schema for service " + service + ": " + reason)};
}

/// Checks schema nodes (Cap'n Proto's descriptions of single types) before they are passed to
/// `capnp::SchemaLoader`. Not thread-safe.
class node_validator {
 public:
  /// Checks the size, names, types and annotations of one schema node. The Cap'n Proto message that contains
  /// `node` must outlive this object.
  void add(capnp::schema::Node::Reader node);
  /// Checks the properties that span several nodes: field layout, groups and inheritance. Call it after the
  /// last `add`.
  void finish() const;

 private:
  std::map<std::uint64_t, capnp::schema::Node::Reader> nodes_;
  std::size_t bytes_ = 0;
};

/// Checks a loaded type whose schema nodes have passed `node_validator`. Expands every generic type that
/// it refers to, limits the total expanded size, and checks default values against their types.
void validate_loaded_types(capnp::Schema root);

/// Runs all checks while it loads `nodes`, and returns the one with the id `root`.
capnp::Schema load_validated(capnp::SchemaLoader& loader, std::uint64_t root, const auto& nodes) {
  node_validator validator;
  for (const auto node : nodes) validator.add(node);
  validator.finish();
  for (const auto node : nodes) loader.load(node);
  validate_loaded_types(loader.get(root));
  return loader.get(root);
}

}  // namespace troupe::reflection
