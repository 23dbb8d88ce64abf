// The descriptors of a service, and the conversion between the wire format and JSON that they enable.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include <google/protobuf/descriptor.h>
#include <google/protobuf/util/type_resolver.h>

#include <troupe/result.hpp>

#include "gateway/protobuf/proto_file.hpp"

namespace troupe::protobuf {

/// Immutable, and therefore thread-safe.
class descriptor_set {
 public:
  /// Describes the file of a service that was not imported. Returns `invalid_argument` if libprotobuf rejects
  /// it.
  static result<std::shared_ptr<const descriptor_set>> create(const proto_file& file);
  /// Loads the value of `$Proto.descriptors`. Returns `invalid_argument` if it is invalid.
  static result<std::shared_ptr<const descriptor_set>> load(std::string_view file_descriptor_set);

  /// Returns each file as a serialized `google.protobuf.FileDescriptorProto`.
  const std::vector<std::string>& files() const { return files_; }
  const google::protobuf::DescriptorPool& pool() const { return pool_; }

  /// Converts a message from canonical JSON to the wire format, and ignores unknown fields. `json` may be
  /// untrusted. Returns `invalid_argument` if it is malformed.
  result<std::string> json_to_binary(const proto_type& type, std::string_view json) const;
  /// Converts a valid message to canonical JSON. Returns `data_loss` if the JSON exceeds `max_bytes`.
  result<std::string> binary_to_json(const proto_type& type, const std::string& binary,
                                     std::size_t max_bytes) const;

 private:
  explicit descriptor_set(const std::string& scope);

  result<void> add_file(const google::protobuf::FileDescriptorProto& file);

  std::vector<std::string> files_;
  std::string url_prefix_;  // precedes `proto_type::name` in a type URL
  bool has_any_ = false;    // true if a message can contain a `google.protobuf.Any`
  google::protobuf::DescriptorPool pool_;
  std::unique_ptr<google::protobuf::util::TypeResolver> resolver_;
};

}  // namespace troupe::protobuf
