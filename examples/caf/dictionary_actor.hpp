// The existing CAF application: an actor that looks up words. It does not use Troupe.
#pragma once

#include <set>
#include <string>

#include <caf/behavior.hpp>

namespace spelling {

inline caf::behavior dictionary() {
  const std::set<std::string> words{"actor", "cast", "play", "scene", "stage"};
  return {[words](const std::string& word) { return words.contains(word); }};
}

}  // namespace spelling
