// The services and structs of one release of a program, parsed from its schema files with Cap'n Proto's
// schema parser.
#pragma once

#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <capnp/schema.h>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "import_proto/schema_parser.hpp"
#include "reflection/stored_schema.hpp"

namespace troupe::idl_check {

/// What a virtual actor service stores.
struct actor_data {
  reflection::stored_schema schema;
  std::uint64_t interface_id, file_id;
};

struct release {
  std::vector<reflection::interface_view> services;
  /// All structs that the schema files declare, including those that no method uses. Empty if the schemas
  /// were fetched from a running node instead of being parsed from files.
  std::vector<capnp::StructSchema> structs;
  /// By the name of the service. Like `structs`, it is empty for a running node.
  std::map<std::string, actor_data> actors;
  /// The doc comments of the services and of the types that they use, by id.
  std::map<std::uint64_t, capnp::schema::Node::SourceInfo::Reader> source_info;
  std::vector<std::shared_ptr<idl::schema_parser>>
      parsers;  // They own the memory that the other members point into.

  /// Returns the doc comment of the declaration with the id `node_id`, or of its field, enumerant or method
  /// with the index `member`. Returns an empty string if it has no comment.
  std::string doc_comment(std::uint64_t node_id, std::optional<std::size_t> member) const;
};

/// Parses `files`. A .proto file is imported in memory, as troupe_add_idl would import it. Fails with
/// `invalid_argument` if a file is unreadable or invalid. The message gives the file, line and column of the
/// first parse error.
result<release> read_release(const std::vector<std::filesystem::path>& files,
                             const idl::schema_source& source = {});

}  // namespace troupe::idl_check
