// Parses the command-line arguments that describe a call: the method name and its JSON parameters.
#pragma once

#include <string>

#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

#include "command.hpp"

namespace troupe::command {

/// Returns the method called `name`. Throws `command_error`, listing the available methods, if it does not
/// exist.
const reflection::method_view& find_method(const reflection::interface_view& interface,
                                           const std::string& name);

/// Reads a whole file. Returns `invalid_argument` with the system's error message if the file cannot be read.
result<std::string> read_file_contents(const std::string& path);

/// Returns the contents of FILE if `argument` is "@FILE", and otherwise `argument` itself. Throws
/// `command_error` if the file cannot be read.
std::string read_params_argument(const std::string& argument);

}  // namespace troupe::command
