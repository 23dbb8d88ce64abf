// Imports .proto files as Cap'n Proto schemas. See framework/docs/reference/protobuf-import.md.
//
//   const auto protos = idl::parse_protos({"shop.proto"}).value();
//   const auto imported = idl::import_protos(protos, {.expose = true}).value();
//   const auto services = idl::load_services(imported).value();  // see load_services.hpp
//
// The same input always gives the same output. Nothing is written to disk unless you call `write_file`.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <capnp/schema-parser.h>

#include <troupe/result.hpp>

#include "import_options.hpp"
#include "proto_set.hpp"
#include "schema_parser.hpp"

namespace troupe::idl {

/// Where to find the previous schema, whose ordinals an import keeps. For each declaration, the first of
/// these that has it counts. The import directories of the .proto files are searched after `directories`.
struct previous_sources {
  /// Imported schema files. The import keeps their annotations.
  std::vector<std::filesystem::path> files{};
  /// Directories that may have an imported schema for each .proto file. The import keeps their annotations.
  std::vector<std::filesystem::path> directories{};
  /// Loaded services, such as those of running replicas. Services that were not imported are ignored.
  std::vector<capnp::InterfaceSchema> services{};
  bool keeps_service_annotations = false;
};

/// A schema, or the descriptors that a schema embeds.
struct output_file {
  std::filesystem::path path;  // `proto_name` with another extension
  std::string content;
  std::string proto_name;  // such as "shop/orders.proto"
  /// The directory in which a previous schema for `proto_name` was found, if any.
  std::optional<std::filesystem::path> previous_directory;
};

struct imported_schemas {
  std::vector<output_file> files;
  /// The compiled schemas of `proto_set::files`.
  std::vector<capnp::ParsedSchema> schemas;
  std::shared_ptr<schema_parser> parser;  // Owns the `schemas`.
};

/// Imports `protos`, and the files whose types they use. Fails with `invalid_argument`, and the name of the
/// declaration, if something cannot be mapped or cannot keep its place in the previous schema.
result<imported_schemas> import_protos(const proto_set& protos, const import_options& options = {},
                                       const previous_sources& previous = {});

/// Returns true if `directory` has `file`, apart from differences in a schema's white space.
bool is_up_to_date(const output_file& file, const std::filesystem::path& directory);
/// Writes `file` below `directory`. Fails if that would replace a schema that was not imported.
result<void> write_file(const output_file& file, const std::filesystem::path& directory);

}  // namespace troupe::idl
