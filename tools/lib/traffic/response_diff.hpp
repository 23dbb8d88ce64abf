// Where an answer is another than the one that was recorded.
#pragma once

#include <string>
#include <vector>

#include <capnp/dynamic.h>

namespace troupe::traffic {

struct response_diff {
  std::string path;  // "items.count": lists are not in it; empty: the answer as a whole
  std::string was, is;
};

/// The first at each path. Not looked at: what recordings do not have (reflection/redaction.hpp), and the
/// `ignored` paths with all that is below them. Throws kj::Exception where either cannot be read.
/// REQUIRES: both are of one schema.
std::vector<response_diff> diff_responses(capnp::DynamicStruct::Reader was, capnp::DynamicStruct::Reader is,
                                          const std::vector<std::string>& ignored);

}  // namespace troupe::traffic
