// Prints a .proto file.
#pragma once

#include <string>

#include "gateway/protobuf/proto_file.hpp"
#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::protobuf {

/// Returns the text of `file`. `comments` may be empty.
std::string print_file(const proto_file& file, const comment_source& comments);

}  // namespace troupe::protobuf
