// The error message for a feature whose optional component the program does not link.
#pragma once

#include <string>

namespace troupe {

/// `feature` is the subject of the sentence, such as "the option metrics_listen".
inline std::string missing_component_message(const std::string& feature, const std::string& component) {
  return feature + " needs a library that this program was built without; link it with troupe::" + component +
         " (pkg-config: troupe-" + component + ")";
}

}  // namespace troupe
