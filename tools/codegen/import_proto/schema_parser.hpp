// Parses Cap'n Proto schema files at run time.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <capnp/schema-parser.h>

#include <troupe/result.hpp>

namespace troupe::idl {

/// Returns the file's contents, or nullopt if it is not a readable regular file.
std::optional<std::string> read_from_disk(const std::filesystem::path& file);

/// Returns one of Troupe's or Cap'n Proto's own schemas, such as "/troupe/annotations.capnp", or nullopt.
std::optional<std::string> read_built_in(const std::filesystem::path& import_path);

/// Specifies where to find schema files and .proto files.
struct schema_source {
  /// Directories to search for imports. They are searched before the built-in copies of Troupe's schemas,
  /// Cap'n Proto's standard schemas and protobuf's well-known types.
  std::vector<std::filesystem::path> import_directories;
  std::function<std::optional<std::string>(const std::filesystem::path&)> read_file = read_from_disk;
};

/// Returns the path of the .proto file from which the schema `text` was imported, or nullopt if it was not.
/// This reads the file's `$Proto.name`, because users edit comments.
std::optional<std::string_view> imported_from(std::string_view text);

/// Owns the schemas that it returns. Not thread-safe.
class schema_parser {
 public:
  explicit schema_parser(schema_source source) : source_(std::move(source)) {}

  /// Fails with `invalid_argument` if the file is unreadable or invalid. The message gives the file, line and
  /// column of the first error. An imported schema finds the others that were imported with it without an
  /// import directory.
  result<capnp::ParsedSchema> parse(const std::filesystem::path& file);
  /// Returns the doc comments of a schema that this object has parsed.
  kj::Maybe<capnp::schema::Node::SourceInfo::Reader> source_info(capnp::Schema schema) const {
    return parser_.getSourceInfo(schema);
  }

 private:
  class source_file;

  schema_source source_;
  std::string first_error_;
  capnp::SchemaParser parser_;
};

}  // namespace troupe::idl
