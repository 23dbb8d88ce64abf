// Detects options that have no effect because the name of their service is misspelled.
#pragma once

#include <troupe/node.hpp>

namespace troupe {

/// Logs a warning for each service that has options on `target`, but that no member of the cluster provides.
void warn_about_unknown_services(const node& target);

}  // namespace troupe
