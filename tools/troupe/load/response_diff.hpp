// Compares a replayed response with the recorded one, field by field.
#pragma once

#include <string>
#include <vector>

#include <capnp/dynamic.h>

namespace troupe::traffic {

struct response_diff {
  std::string path;  // For example "items.count", without list indices. Empty for the root.
  std::string recorded, replayed;
};

/// Returns the fields in which two responses differ. For a field inside a list, only the first differing
/// element is reported. Skips secret fields, which recordings omit, and the `ignored` field paths with their
/// subfields. Throws `kj::Exception` if either response is malformed.
/// REQUIRES: both responses have the same schema.
std::vector<response_diff> diff_responses(capnp::DynamicStruct::Reader recorded,
                                          capnp::DynamicStruct::Reader replayed,
                                          const std::vector<std::string>& ignored);

}  // namespace troupe::traffic
