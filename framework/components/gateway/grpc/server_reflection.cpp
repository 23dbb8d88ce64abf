#include "gateway/grpc/server_reflection.hpp"

#include <string>
#include <utility>
#include <vector>

#include "gateway/protobuf/grpc_messages.hpp"
#include "gateway/protobuf/published_files.hpp"

namespace troupe::gateway {

namespace {

using reflection_query = protobuf::reflection_request::query;

constexpr std::size_t max_reflection_request_bytes = 4096;

std::string answer_query(const protobuf::reflection_request& query,
                         const std::vector<service_ptr>& services) {
  if (query.kind == reflection_query::file_by_extension)
    return protobuf::encode_reflection_error(query,
                                             {code::not_found, "this gateway does not list extensions"});
  std::vector<const protobuf::service_mapping*> mappings;
  for (const auto& service : services)
    if (const auto& mapping = service->protobuf_mapping()) mappings.push_back(mapping->get());
  const protobuf::published_files files(mappings);
  if (query.kind == reflection_query::services)
    return protobuf::encode_services_response(query, files.services());
  const auto descriptors = files.descriptors_of(
      query.kind == reflection_query::file_by_name ? query.argument : files.file_defining(query.argument));
  if (descriptors.empty())
    return protobuf::encode_reflection_error(
        query, {code::not_found, "no exposed service defines '" + query.argument + "'"});
  if (query.kind == reflection_query::extension_numbers)
    return protobuf::encode_no_extensions_response(query);
  return protobuf::encode_file_response(query, descriptors);
}

}  // namespace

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
    auto query = value_or_fail(protobuf::decode_reflection_request(*message));
    auto services = co_await schemas.find_all();
    auto work = [query = std::move(query), services = std::move(services)] {
      return answer_query(query, services);
    };
    auto answer = co_await request.run_on_pool(std::move(work));
    succeed_or_fail(http::reserve(*request.memory(), answer.size(), stream_cancelled));
    protocol.write(protocol.framing().apply(std::move(answer)));
    co_await request.wait_for_output();
  }
}

}  // namespace troupe::gateway
