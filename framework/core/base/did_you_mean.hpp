// Spelling suggestions for mistyped names, such as those of options, load-balancing policies and commands.
//
// Names are compared by edit distance: the number of insertions, deletions, substitutions and transpositions
// of adjacent characters (Damerau 1964, in the optimal string alignment variant). '-' and '_' count as equal.
// A name is suggested if the distance is at most a third of its length, clamped to between 1 and 3.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

std::size_t edit_distance(std::string_view left, std::string_view right);

/// Returns the closest of `names`, or an empty string if no name is close enough. The first name wins a tie.
std::string_view nearest_name(std::string_view mistyped, const std::vector<std::string_view>& names);

/// Like `nearest_name`, but if no full name is close, compares only the parts after the last dot and returns
/// the match if it is unique. For example, "probe_interval" yields "membership.probe_interval".
std::string_view nearest_dotted_name(std::string_view mistyped, const std::vector<std::string_view>& names);

/// Returns a suffix for an error message, such as "; did you mean 'probe_interval'?", or an empty string.
std::string did_you_mean(std::string_view mistyped, const std::vector<std::string_view>& names);

}  // namespace troupe
