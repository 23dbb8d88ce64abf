// The .proto files that clients see through server reflection and `troupe idl proto`.
#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::protobuf {

/// The files of several services, which may share files. They describe only the methods that were mapped, and
/// leave out the types that only other methods use. They also describe the health service and `RetryInfo`.
/// Immutable, and therefore thread-safe.
class published_files {
 public:
  /// If two services have different versions of a file, the larger one is used, because files tend to grow.
  explicit published_files(std::span<const service_mapping* const> services);

  /// Returns the fully qualified names of the services in the files, in alphabetical order.
  const std::vector<std::string>& services() const { return services_; }
  /// Returns the name of the file that defines a service, method or type, or an empty string if there is
  /// none.
  std::string file_defining(std::string_view symbol) const;
  /// Returns the file `name`, followed by all that it imports, each as a serialized `FileDescriptorProto`.
  /// Returns an empty list if there is no such file.
  std::vector<std::string> descriptors_of(const std::string& name) const;
  /// Returns the text of the file `name` and of all that it imports, by name. The text has no comments.
  std::map<std::string, std::string> texts_of(const std::string& name) const;

 private:
  struct file_entry {
    std::string descriptor;
    std::vector<std::string> imports;
  };

  std::map<std::string, file_entry> files_;
  std::map<std::string, std::string, std::less<>> files_by_symbol_;
  std::vector<std::string> services_;
};

}  // namespace troupe::protobuf
