// The interfaces of one release of a program, read from its schema files by Cap'n Proto's own parser.
#pragma once

#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <capnp/schema.h>

#include <troupe/base/result.hpp>
#include <troupe/reflection/interface_view.hpp>

namespace troupe::idl_check {

struct release {
  std::vector<reflection::interface_view> services;
  /// All that its files declare, whether or not a method names them. None of a release that a node describes.
  std::vector<capnp::StructSchema> structs;
  std::shared_ptr<const void> parser;  // owns these
};

/// Nothing where there is no such file, or it cannot be read.
std::optional<std::string> text_on_disk(const std::filesystem::path& file);

struct schema_source {
  /// Searched for `import "/..."`, before Troupe's annotations and Cap'n Proto's own schemas.
  std::vector<std::filesystem::path> import_folders;
  std::function<std::optional<std::string>(const std::filesystem::path&)> text_of = text_on_disk;
};

/// Errors: invalid_argument, with file, line and column of the first mistake, or the file that is not there.
result<release> read_release(const std::vector<std::filesystem::path>& files, schema_source from = {});

}  // namespace troupe::idl_check
