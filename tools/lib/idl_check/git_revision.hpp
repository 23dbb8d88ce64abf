// A release as a commit has it, read by the program git. Nothing is checked out.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "release.hpp"

namespace troupe::idl_check {

/// In the repository of the first file. Of `files`, those that the commit lacks are left out, and schemas
/// that were deleted beside them are added; an import that it lacks, as one from outside the repository, is
/// read from disk. Errors: not_found, where there is no such commit or it has none of them; those of
/// read_release. REQUIRES: a file.
result<release> read_release_at(const std::string& revision, std::vector<std::filesystem::path> files,
                                schema_source from);

}  // namespace troupe::idl_check
