#include "gateway/grpc/standard_services.hpp"

#include <array>
#include <nlohmann/json.hpp>
#include <optional>
#include <utility>

#include <troupe/combinators.hpp>

#include "base/json_writer.hpp"
#include "base/utf8.hpp"
#include "gateway/protobuf/grpc_messages.hpp"
#include "gateway/protobuf/published_files.hpp"
#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::gateway {

namespace {

using protobuf::encoding, protobuf::message_with_string, protobuf::reflection_query, protobuf::serving_status;

constexpr duration health_watch_interval = 1s;
constexpr std::size_t max_health_request_bytes = 1024, max_reflection_request_bytes = 4096;

serving_status to_serving_status(const result<void>& health) {
  if (health) return serving_status::serving;
  return health.error().code == code::not_found ? serving_status::service_unknown
                                                : serving_status::not_serving;
}

/// Returns the service that a `HealthCheckRequest` names.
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
  const protobuf::wire_fields fields(message);
  if (fields.records().empty() && !message.empty()) return malformed;
  return fields.string(1);
}

std::string encode_health_response(serving_status status, encoding format) {
  constexpr std::array names = {"UNKNOWN", "SERVING", "NOT_SERVING", "SERVICE_UNKNOWN"};
  if (format == encoding::json)
    return json_object().add("status", names[static_cast<std::size_t>(status)]).text();
  return protobuf::message_with_integer(1, static_cast<std::uint64_t>(status));
}

/// The field numbers of a response of the reflection service.
enum reflection_field { original_request = 2, file_list = 4, extension_list, service_list, error_response };

/// Returns the query of a `ServerReflectionRequest` and its argument.
std::pair<reflection_query, std::string> decode_query(std::string_view message) {
  auto records = protobuf::wire_fields(message).records();
  std::erase_if(records, [](const proto_layout::protobuf_record& record) {
    return record.type != proto_layout::wire_type::delimited ||
           record.number < static_cast<unsigned>(reflection_query::file_by_name) ||
           record.number > static_cast<unsigned>(reflection_query::services);
  });
  if (records.empty())
    throw request_failure(
        error{code::invalid_argument, "the request is not a ServerReflectionRequest with a query"});
  // The last member of a oneof counts.
  return {static_cast<reflection_query>(records.back().number), std::string(records.back().payload)};
}

std::string answer_query(reflection_query kind, const std::string& argument,
                         const std::vector<service_ptr>& services) {
  // An ErrorResponse has the same first two fields as a Status.
  const auto not_found = [](const std::string& text) {
    return message_with_string(
        error_response, protobuf::encode_status(code::not_found, to_printable_utf8(text, text.size()), {}));
  };
  if (kind == reflection_query::file_by_extension) return not_found("this gateway does not list extensions");
  std::vector<const protobuf::service_mapping*> mappings;
  for (const auto& service : services)
    if (const auto& mapping = service->protobuf_mapping()) mappings.push_back(mapping->get());
  const protobuf::published_files files(mappings);
  std::string list;
  if (kind == reflection_query::services) {
    for (const auto& name : files.services()) list += message_with_string(1, message_with_string(1, name));
    return message_with_string(service_list, list);
  }
  const auto file = kind == reflection_query::file_by_name ? argument : files.file_defining(argument);
  for (const auto& descriptor : files.descriptors_of(file)) list += message_with_string(1, descriptor);
  if (list.empty()) return not_found("no exposed service defines '" + argument + "'");
  if (kind == reflection_query::extension_numbers)
    return message_with_string(extension_list, message_with_string(1, argument));
  return message_with_string(file_list, list);
}

}  // namespace

task<> serve_health_service(http::client_request& request, call_protocol& protocol, std::string_view path,
                            monitoring::health_endpoints& health) {
  const auto method = path.substr(monitoring::grpc_health_prefix.size());
  const auto format = protocol.protobuf_encoding();
  if (!format || (method != "Check" && (method != "Watch" || !protocol.supports_streams())))
    throw request_failure(error{
        code::unimplemented, "the health service has the unary method Check and the streaming method Watch"});
  protocol.body().limit_message_size(max_health_request_bytes);
  const auto message = co_await protocol.read_request();
  const auto service = value_or_fail(decode_health_request(*message, *format));
  if (method == "Watch") succeed_or_fail(request.admit(http::request_kind::stream));
  std::optional<serving_status> reported;
  while (true) {
    const bool was_draining = health.draining().is_set();
    const auto readiness = co_await health.check(monitoring::health_endpoints::condition::ready, service);
    const auto status = to_serving_status(readiness);
    auto answer = protocol.framing().apply(encode_health_response(status, *format));
    if (method == "Check") {
      if (status == serving_status::service_unknown) throw request_failure(readiness.error());
      co_return protocol.respond(std::move(answer));
    }
    if (!reported) protocol.start_stream();
    if (std::exchange(reported, status) != status) protocol.write(std::move(answer));
    if (was_draining) {
      request.blame(http::end_reason::draining);
      throw request_failure(error{code::unavailable, "this gateway is shutting down"});
    }
    (void)co_await with_timeout(health_watch_interval, health.draining().wait()).result();
  }
}

bool is_server_reflection(std::string_view path) {
  return path == "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" ||
         path == "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
}

task<> serve_server_reflection(http::client_request& request, call_protocol& protocol,
                               schema_cache& schemas) {
  if (protocol.protobuf_encoding() != protobuf::encoding::binary || !protocol.supports_streams())
    throw request_failure(
        415, {code::unimplemented,
              "server reflection needs a streaming protocol with binary messages, such as gRPC"});
  protocol.body().limit_message_size(max_reflection_request_bytes);
  protocol.start_stream();
  while (true) {
    const auto message = co_await protocol.read_item();
    if (!message) co_return protocol.finish();
    auto query = decode_query(*message);
    auto services = co_await schemas.find_all();
    auto work = [message, query = std::move(query), services = std::move(services)] {
      return message_with_string(original_request, *message) +
             answer_query(query.first, query.second, services);
    };
    auto answer = co_await request.run_on_pool(std::move(work));
    succeed_or_fail(http::reserve(*request.memory(), answer.size(), http::stream_cancelled));
    protocol.write(protocol.framing().apply(std::move(answer)));
    co_await request.wait_for_output();
  }
}

}  // namespace troupe::gateway

troupe::task<> troupe::monitoring::serve_grpc_health(http::client_request& request,
                                                     const http::port_state& port, health_endpoints& health) {
  return gateway::serve_in_protocol(request, port,
                                    [&](gateway::call_protocol& protocol, std::string_view path) {
                                      return gateway::serve_health_service(request, protocol, path, health);
                                    });
}
