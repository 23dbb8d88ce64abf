// Merges the versions of each .proto file, as reflection/schema_union.hpp does for the imported schemas.
#pragma once

#include <vector>

#include <google/protobuf/descriptor.pb.h>

namespace troupe::protobuf {

/// Returns each file of `versions` once, with the declarations of all its versions, and after its imports.
/// Where versions conflict, the earlier one wins.
std::vector<google::protobuf::FileDescriptorProto> merge_file_versions(
    google::protobuf::FileDescriptorSet versions);

}  // namespace troupe::protobuf
