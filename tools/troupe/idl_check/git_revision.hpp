// Reads schema files from a git commit by running `git`, without touching the working tree.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "release.hpp"

namespace troupe::idl_check {

/// Parses the schema `files` as they were at the git commit `revision`, in the repository that contains the
/// first file.
///
/// Files that the commit does not contain are skipped. Schemas that the commit has in the same directories,
/// but that have since been deleted, are parsed too. Imports that the commit does not contain, such as those
/// outside the repository, are read from disk.
///
/// Fails with `not_found` if the commit does not exist or contains none of the files, or with an error of
/// `read_release`.
/// REQUIRES: `files` is not empty.
result<release> read_release_at(const std::string& revision, std::vector<std::filesystem::path> files,
                                idl::schema_source source);

}  // namespace troupe::idl_check
