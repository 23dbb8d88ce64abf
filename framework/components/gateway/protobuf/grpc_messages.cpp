#include "gateway/protobuf/grpc_messages.hpp"

#include <array>
#include <chrono>
#include <nlohmann/json.hpp>

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/text_format.h>
#include <google/protobuf/unknown_field_set.h>

#include "base/json_writer.hpp"
#include "base/utf8.hpp"
#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::protobuf {

namespace {

// An `UnknownFieldSet` is libprotobuf's message without a schema; see wire_fields.hpp for the reason.
using schemaless_message = google::protobuf::UnknownFieldSet;

std::string serialize_fields(const schemaless_message& fields) {
  std::string bytes;
  fields.SerializeToString(&bytes);
  return bytes;
}

std::string encode_reflection_response(const reflection_request& request, int number,
                                       const std::string& value) {
  constexpr int original_request = 2;
  return message_with_string(original_request, request.serialized) + message_with_string(number, value);
}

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
  schemaless_message fields;
  fields.AddVarint(1, static_cast<std::uint64_t>(status));
  fields.AddLengthDelimited(2, message);
  for (const auto& detail : details) {
    schemaless_message any;
    any.AddLengthDelimited(1, "type.googleapis.com/" + detail.type_name);
    any.AddLengthDelimited(2, detail.binary);
    fields.AddLengthDelimited(3, serialize_fields(any));
  }
  return serialize_fields(fields);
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
  schemaless_message fields;
  fields.AddVarint(1, seconds);
  fields.AddVarint(2, nanos);
  const auto nine_digits = std::to_string(1'000'000'000 + nanos).substr(1);
  return {"google.rpc.RetryInfo", message_with_string(1, serialize_fields(fields)),
          json_object().add("retryDelay", std::to_string(seconds) + "." + nine_digits + "s").text()};
}

result<std::string> decode_health_request(const std::string& message, encoding format) {
  const error malformed{code::invalid_argument,
                        "the request is not a valid grpc.health.v1.HealthCheckRequest"};
  if (format == encoding::json) {
    const auto object = nlohmann::json::parse(message.empty() ? "{}" : message, nullptr, false);
    if (!object.is_object()) return malformed;
    const auto service = object.find("service");
    if (service == object.end() || service->is_null()) return std::string();
    if (!service->is_string()) return malformed;
    return service->get<std::string>();
  }
  const wire_fields fields(message);
  if (!fields.is_valid()) return malformed;
  return fields.string(1);
}

std::string encode_health_response(serving_status status, encoding format) {
  constexpr std::array names = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
  if (format == encoding::json)
    return json_object().add("status", names[static_cast<std::size_t>(status)]).text();
  schemaless_message fields;
  fields.AddVarint(1, static_cast<std::uint64_t>(status));
  return serialize_fields(fields);
}

std::span<const std::string> standard_files() {
  static const std::array files = {parse_file_descriptor(health_file_text),
                                   parse_file_descriptor(duration_file_text),
                                   parse_file_descriptor(retry_info_file_text)};
  return files;
}

result<reflection_request> decode_reflection_request(const std::string& message) {
  using query = reflection_request::query;
  schemaless_message fields;
  if (fields.ParseFromString(message))
    for (int i = fields.field_count() - 1; i >= 0; --i) {  // the last member of a oneof counts
      const auto& entry = fields.field(i);
      if (entry.number() >= static_cast<int>(query::file_by_name) &&
          entry.number() <= static_cast<int>(query::services) && entry.type() == entry.TYPE_LENGTH_DELIMITED)
        return reflection_request{static_cast<query>(entry.number()), std::string(entry.length_delimited()),
                                  message};
    }
  return error{code::invalid_argument, "the request is not a ServerReflectionRequest with a query"};
}

std::string encode_file_response(const reflection_request& request,
                                 std::span<const std::string> descriptors) {
  constexpr int file_descriptor_response = 4;
  schemaless_message list;
  for (const auto& descriptor : descriptors) list.AddLengthDelimited(1, descriptor);
  return encode_reflection_response(request, file_descriptor_response, serialize_fields(list));
}

std::string encode_no_extensions_response(const reflection_request& request) {
  constexpr int all_extension_numbers_response = 5;
  return encode_reflection_response(request, all_extension_numbers_response,
                                    message_with_string(1, request.argument));
}

std::string encode_services_response(const reflection_request& request,
                                     std::span<const std::string> services) {
  constexpr int list_services_response = 6;
  schemaless_message list;
  for (const auto& name : services) list.AddLengthDelimited(1, message_with_string(1, name));
  return encode_reflection_response(request, list_services_response, serialize_fields(list));
}

std::string encode_reflection_error(const reflection_request& request, const error& failure) {
  constexpr int error_response = 7;
  // An ErrorResponse has the same first two fields as a Status.
  const auto message = to_printable_utf8(failure.message, failure.message.size());
  return encode_reflection_response(request, error_response, encode_status(failure.code, message, {}));
}

}  // namespace troupe::protobuf
