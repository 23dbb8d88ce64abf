// Generates the documentation of options from the option registry: the output of --help, and the reference
// page framework/docs/reference/options.md.
#pragma once

#include <string>

#include <troupe/options/node_options.hpp>
#include <troupe/options/program_options.hpp>

namespace troupe {

/// Whether the help lists only the top-level options (--help) or those of all sections too (--help-all).
enum class help_scope : bool { common, all };

/// Returns the help text of the program named `program`. `program_opts` is null if the program declares no
/// options. The values in `defaults` are shown as the defaults.
std::string help_text(const std::string& program, const program_options* program_opts, node_options defaults,
                      help_scope scope);

/// Returns the options reference page in Markdown.
std::string options_page();

}  // namespace troupe
