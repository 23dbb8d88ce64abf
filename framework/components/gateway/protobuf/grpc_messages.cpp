#include "gateway/protobuf/grpc_messages.hpp"

#include <array>
#include <chrono>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>

#include "base/json_writer.hpp"
#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::protobuf {

namespace {

std::string parse_file_descriptor(const char* text) {
  google::protobuf::FileDescriptorProto file;
  TROUPE_INVARIANT(google::protobuf::TextFormat::ParseFromString(text, &file));
  return file.SerializeAsString();
}

constexpr const char* health_file_text = R"(
  name: "grpc/health/v1/health.proto" package: "grpc.health.v1" syntax: "proto3"
  message_type {
    name: "HealthCheckRequest"
    field { name: "service" number: 1 label: LABEL_OPTIONAL type: TYPE_STRING }
  }
  message_type {
    name: "HealthCheckResponse"
    field {
      name: "status" number: 1 label: LABEL_OPTIONAL type: TYPE_ENUM
      type_name: ".grpc.health.v1.HealthCheckResponse.ServingStatus"
    }
    enum_type {
      name: "ServingStatus"
      value { name: "UNKNOWN" number: 0 }
      value { name: "SERVING" number: 1 }
      value { name: "NOT_SERVING" number: 2 }
      value { name: "SERVICE_UNKNOWN" number: 3 }
    }
  }
  service {
    name: "Health"
    method {
      name: "Check"
      input_type: ".grpc.health.v1.HealthCheckRequest" output_type: ".grpc.health.v1.HealthCheckResponse"
    }
    method {
      name: "Watch" server_streaming: true
      input_type: ".grpc.health.v1.HealthCheckRequest" output_type: ".grpc.health.v1.HealthCheckResponse"
    }
  })";

constexpr const char* duration_file_text = R"(
  name: "google/protobuf/duration.proto" package: "google.protobuf" syntax: "proto3"
  message_type {
    name: "Duration"
    field { name: "seconds" number: 1 label: LABEL_OPTIONAL type: TYPE_INT64 }
    field { name: "nanos" number: 2 label: LABEL_OPTIONAL type: TYPE_INT32 }
  })";

constexpr const char* retry_info_file_text = R"(
  name: "google/rpc/error_details.proto" package: "google.rpc" syntax: "proto3"
  dependency: "google/protobuf/duration.proto"
  message_type {
    name: "RetryInfo"
    field {
      name: "retry_delay" number: 1 label: LABEL_OPTIONAL type: TYPE_MESSAGE
      type_name: ".google.protobuf.Duration"
    }
  })";

}  // namespace

std::string encode_status(code status, const std::string& message, std::span<const error_message> details) {
  auto fields = message_with_integer(1, static_cast<std::uint64_t>(status)) + message_with_string(2, message);
  for (const auto& detail : details)
    fields += message_with_string(3, message_with_string(1, "type.googleapis.com/" + detail.type_name) +
                                         message_with_string(2, detail.binary));
  return fields;
}

std::vector<error_message> decode_status_details(const std::string& status) {
  std::vector<error_message> details;
  for (const auto& serialized : wire_fields(status).strings(3)) {
    const wire_fields any(serialized);
    if (const auto url = any.string(1); !url.empty())
      details.push_back({url.substr(url.rfind('/') + 1), any.string(2), ""});
  }
  return details;
}

error_message make_retry_info(duration delay) {
  const auto seconds = static_cast<std::uint64_t>(delay / std::chrono::seconds(1));
  const auto nanos = static_cast<std::uint64_t>((delay % std::chrono::seconds(1)).count());
  const auto fields = message_with_integer(1, seconds) + message_with_integer(2, nanos);
  const auto nine_digits = std::to_string(1'000'000'000 + nanos).substr(1);
  return {"google.rpc.RetryInfo", message_with_string(1, fields),
          json_object().add("retryDelay", std::to_string(seconds) + "." + nine_digits + "s").text()};
}

std::span<const std::string> standard_files() {
  static const std::array files = {parse_file_descriptor(health_file_text),
                                   parse_file_descriptor(duration_file_text),
                                   parse_file_descriptor(retry_info_file_text)};
  return files;
}

}  // namespace troupe::protobuf
