// Texts from elsewhere, in a log or on a terminal: an error from another node may hold anything.
#pragma once

#include <string>
#include <string_view>

namespace troupe {

/// What a terminal would act on is shown instead: "\\x1b[2J". Lines, tabs and UTF-8 stay.
std::string printable(std::string_view text);

/// The same of a JSON text, which stays one: "\\u009b". JSON itself allows what a terminal acts on.
std::string printable_json(std::string_view text);

/// The same, and lines but the first are indented: none can pass for an entry of its own.
std::string printable_entry(std::string_view text);

}  // namespace troupe
