// The messages that the gRPC project defines for error details, health checking and server reflection. The
// functions are thread-safe.
//
// Sources: google/rpc/status.proto and error_details.proto in googleapis; grpc/health/v1/health.proto and
// grpc/reflection/v1/reflection.proto in grpc-proto.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <troupe/result.hpp>
#include <troupe/time.hpp>

#include "gateway/protobuf/service_mapping.hpp"

namespace troupe::protobuf {

/// Returns a serialized `google.rpc.Status`. REQUIRES: `message` is valid UTF-8.
std::string encode_status(code status, const std::string& message, std::span<const error_message> details);
/// Returns the details of a serialized `google.rpc.Status`, without their JSON. Skips what is malformed.
std::vector<error_message> decode_status_details(const std::string& status);
/// Returns a `google.rpc.RetryInfo`.
error_message make_retry_info(duration delay);

inline constexpr std::string_view health_service_name = "grpc.health.v1.Health";
enum class serving_status : std::uint8_t { serving = 1, not_serving = 2, service_unknown = 3 };

/// Returns the files of the health service and of `RetryInfo`, each as a serialized `FileDescriptorProto`.
std::span<const std::string> standard_files();

/// The field numbers of the queries in a `ServerReflectionRequest`.
enum class reflection_query : std::uint8_t {
  file_by_name = 3,
  file_by_symbol,
  file_by_extension,
  extension_numbers,
  services
};

}  // namespace troupe::protobuf
