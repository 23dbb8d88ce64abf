// The Protocol Buffers view of a Troupe service: its descriptors, and the conversion of its messages. The
// mapping is specified in framework/docs/reference/protobuf-mapping.md and protobuf-import.md.
//
// The classes are immutable, and therefore thread-safe. Their functions accept untrusted input, and report
// failures as errors instead of throwing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/error_details.hpp>
#include <troupe/reflection/interface_view.hpp>
#include <troupe/result.hpp>

namespace troupe::protobuf {

class descriptor_set;
struct proto_file;
struct proto_method;

/// The wire format of Protocol Buffers, or its canonical JSON mapping.
enum class encoding : std::uint8_t { binary, json };

/// A typed error as a protobuf message.
struct error_message {
  std::string type_name;  // fully qualified, without a leading dot
  std::string binary;
  std::string json;
};

/// Converts the messages of one method, for a server or for a client of gRPC. An error names the offending
/// field. The encoding functions fail if a value cannot be represented or the output would exceed
/// `max_bytes`.
class method_mapping {
 public:
  const reflection::method_view& method() const;
  /// Returns true if a request message holds parameters. That is the only message, or the first of a stream.
  /// It is false if the stream is the only parameter, as in every imported method that takes one. For
  /// responses, see `method_view::has_result_values`.
  bool has_params_message() const;

  // The server's side. A request fails with `invalid_argument`, and a response with `data_loss`.

  /// Decodes a request message into `params`, and ignores its item.
  result<void> decode_params(std::string_view message, encoding format,
                             capnp::DynamicStruct::Builder params) const;
  /// Decodes a message of a request stream. A message that does not set the item holds a default item, unless
  /// it `is_first` and holds parameters. Returns false in that case.
  result<bool> decode_request_item(std::string_view message, encoding format, bool is_first,
                                   capnp::AnyPointer::Builder item) const;
  /// Encodes a response message that holds `results`. For a method that returns a stream, this is the head.
  result<std::string> encode_results(capnp::AnyPointer::Reader results, encoding format,
                                     std::size_t max_bytes) const;
  result<std::string> encode_response_item(capnp::AnyPointer::Reader item, encoding format,
                                           std::size_t max_bytes) const;
  /// Returns nullopt if `details` is empty, does not have the type that the method declares, or cannot be
  /// encoded.
  std::optional<error_message> encode_error(const error_details& details) const;

  // The client's side, in the wire format. A request fails with `invalid_argument`, and a response with
  // `internal`.

  result<std::string> encode_params(capnp::AnyPointer::Reader params, std::size_t max_bytes) const;
  result<std::string> encode_request_item(capnp::AnyPointer::Reader item, std::size_t max_bytes) const;
  /// Initializes `results` as the method's result struct, and decodes a response message into it.
  result<void> decode_results(std::string_view message, capnp::AnyPointer::Builder results) const;
  result<void> decode_response_item(std::string_view message, capnp::AnyPointer::Builder item) const;

 private:
  friend class service_mapping;
  method_mapping(const proto_file& file, const proto_method& mapped, const descriptor_set& descriptors)
      : file_(&file), method_(&mapped), descriptors_(&descriptors) {}

  const proto_file* file_;
  const proto_method* method_;
  const descriptor_set* descriptors_;
};

/// A method or field that has no equivalent in Protocol Buffers, and is left out.
struct unmapped_element {
  std::string name;  // such as "shop.Cart.get" or "Item.owner"
  std::string reason;
};

/// Returns the doc comment of the Cap'n Proto declaration with the id `node_id`, or of its field, enumerant
/// or method with the index `member`. Returns an empty string if it has no comment.
using comment_source = std::function<std::string(std::uint64_t node_id, std::optional<std::size_t> member)>;

class service_mapping {
 public:
  /// Maps `methods`, which must outlive the result. Types that only other methods use do not appear in it.
  /// Returns `invalid_argument` if the name `service` is not valid in a .proto file, if the file would
  /// be too large, or if an imported schema does not match its descriptors.
  static result<std::shared_ptr<const service_mapping>> create(
      const std::string& service, std::span<const reflection::method_view> methods);
  ~service_mapping();

  const std::string& service() const { return service_; }
  /// Looks up a method by its `grpc_method_name`. Returns null if the method does not exist or cannot be
  /// mapped.
  const method_mapping* find(std::string_view grpc_name) const;
  const std::vector<unmapped_element>& unmapped() const;

  /// Returns true if the service comes from a .proto file.
  bool is_imported() const;
  /// Returns each file as a serialized `google.protobuf.FileDescriptorProto`. Those of an imported service
  /// also describe the methods that were not mapped, so show clients only `published_files`.
  const std::vector<std::string>& file_descriptors() const;
  /// These return the name and the text of the .proto file that describes a service that was not imported.
  /// The file has no imports. Both are empty for an imported service.
  const std::string& file_name() const;
  std::string proto_text(const comment_source& comments = {}) const;

 private:
  service_mapping(std::string service, std::unique_ptr<const proto_file> file,
                  std::shared_ptr<const descriptor_set> descriptors);

  std::string service_;
  std::unique_ptr<const proto_file> file_;
  std::shared_ptr<const descriptor_set> descriptors_;
  std::map<std::string_view, method_mapping> methods_;  // by gRPC name
};

/// Returns the name that a method has in its .proto file. If it was not imported, that is its name in the
/// schema with the first letter in uppercase.
std::string grpc_method_name(const reflection::method_view& method);
/// Compares `name` with the `grpc_method_name`, without allocating for most methods that differ.
bool has_grpc_name(const reflection::method_view& method, std::string_view name);

}  // namespace troupe::protobuf
