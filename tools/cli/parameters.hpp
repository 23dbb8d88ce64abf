// A call as a person writes it: SERVICE.METHOD, and parameters that may be in files.
#pragma once

#include <string>

#include <troupe/base/result.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "command.hpp"

namespace troupe::command {

/// Throws stopped, listing the methods.
const reflection::method_view& find_method(const reflection::interface_view& in, const std::string& name);

/// All of a file. Errors: invalid_argument, with what the system said.
result<std::string> content_of(const std::string& path);

/// What was said, or of "@FILE" the file's content. Throws stopped.
std::string params_text(const std::string& said);

/// --metadata KEY=VALUE
void add_metadata_option(CLI::App* command, router::metadata& into);

}  // namespace troupe::command
