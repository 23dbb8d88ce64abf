// Validation of schemas that come from peers or from recordings.
//
// capnp::SchemaLoader is not safe on untrusted input. Its offset checks overflow, it accepts groups that
// contain themselves, and it allows any bytes in names. These checks make a schema safe to load, to print,
// and to read and build messages with.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

#include <capnp/schema.capnp.h>
#include <capnp/schema.h>

namespace troupe::reflection {

/// The limit on all nodes of one service together. Each instantiation of a generic type counts separately.
inline constexpr std::size_t schema_bytes_max = 4u << 20;
/// The limit on structs, groups, enums and interfaces. Generic types are counted in the same way.
inline constexpr std::size_t schema_types_max = 4096;
/// The limit on the methods of all interfaces that a service inherits or refers to.
inline constexpr std::size_t schema_methods_max = 2048;

/// Thrown by the checks below. They also throw kj::Exception if the message itself is malformed.
struct invalid_schema {
  /// Names the type and the fault. Safe to print.
  std::string reason;
};

/// Checks nodes before they are passed to the loader. Not thread-safe.
class node_validator {
 public:
  /// Checks the size, names, types and annotations of one node. Its message must outlive this object.
  void add(capnp::schema::Node::Reader node);
  /// Checks what involves several nodes: field layout, groups and inheritance. Call it after the last `add`.
  void finish() const;

 private:
  std::map<std::uint64_t, capnp::schema::Node::Reader> nodes_;
  std::size_t bytes_ = 0;
};

/// Checks a loaded interface whose nodes have passed node_validator. Instantiates every type that the
/// interface refers to, bounds the size of the result, and checks default values against their types.
void validate_loaded_types(capnp::InterfaceSchema interface);

}  // namespace troupe::reflection
