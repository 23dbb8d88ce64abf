// The .proto files to import, parsed by libprotobuf.
#pragma once

#include <filesystem>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <troupe/result.hpp>

#include "schema_parser.hpp"

namespace google::protobuf {
class FileDescriptor;
}

namespace troupe::idl {

struct proto_set {
  /// The files that the user has asked for. The others are reached through their imports.
  std::vector<const google::protobuf::FileDescriptor*> files;
  /// Files to import even if `files` use none of their types.
  std::vector<const google::protobuf::FileDescriptor*> further_files;
  /// Where the files were found. It has no directories if they come from descriptors.
  schema_source source;
  std::filesystem::path first_directory;  // The import directory of the first of the `files`.
  std::shared_ptr<const void> pool;       // Owns the descriptors.
};

/// Parses `files`. As in protoc, a file's name is its path below the first import directory that contains it.
/// If none does, the current directory or else the file's own becomes an import directory. `further_names`
/// are names as in an `import` statement. Fails with `invalid_argument`, and the position of the first error.
result<proto_set> parse_protos(const std::vector<std::filesystem::path>& files, schema_source source = {},
                               const std::vector<std::string>& further_names = {});

/// Loads serialized `google.protobuf.FileDescriptorProto`s in any order, as server reflection returns them.
/// They may be untrusted, and may lack the well-known types and the files that only define options.
/// `proto_set::files` are the files that define the `services`, or all files with a service if `services` is
/// empty.
result<proto_set> load_descriptors(std::span<const std::string> descriptors,
                                   std::span<const std::string> services = {});

/// Like `load_descriptors`, for a serialized `FileDescriptorSet`, as `protoc --include_imports -o FILE`
/// writes it.
result<proto_set> load_descriptor_set(const std::string& descriptor_set);

}  // namespace troupe::idl
