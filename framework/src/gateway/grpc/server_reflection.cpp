#include "gateway/grpc/server_reflection.hpp"

#include <string>
#include <vector>

#include "protobuf/grpc_messages.hpp"

namespace troupe::gateway {

namespace {

using reflection_query = protobuf::reflection_request::query;

constexpr std::size_t max_reflection_request_bytes = 4096;

/// Returns the descriptor of the file that `query` asks for, or null.
const std::string* find_descriptor(const protobuf::reflection_request& query,
                                   const std::vector<service_ptr>& services) {
  const bool is_by_name = query.kind == reflection_query::file_by_name;
  for (const auto& file : protobuf::standard_files())
    if (is_by_name ? query.argument == file.name : query.argument.starts_with(file.symbol_prefix))
      return &file.descriptor;
  for (const auto& service : services)
    if (const auto& mapping = service->protobuf_mapping())
      if (is_by_name ? (*mapping)->file_name() == query.argument : (*mapping)->defines(query.argument))
        return &(*mapping)->file_descriptor();
  return nullptr;
}

std::string answer_query(const protobuf::reflection_request& query,
                         const std::vector<service_ptr>& services) {
  if (query.kind == reflection_query::services) {
    std::vector<std::string> names{std::string(protobuf::health_service_name)};
    for (const auto& service : services)
      if (service->protobuf_mapping()) names.push_back(service->service());
    return protobuf::encode_services_response(query, names);
  }
  if (query.kind == reflection_query::file_by_extension)
    return protobuf::encode_reflection_error(query, {code::not_found, "no message has extensions"});
  const auto* const descriptor = find_descriptor(query, services);
  if (descriptor == nullptr)
    return protobuf::encode_reflection_error(
        query, {code::not_found, "no exposed service defines '" + query.argument + "'"});
  if (query.kind == reflection_query::extension_numbers)
    return protobuf::encode_no_extensions_response(query);
  return protobuf::encode_file_response(query, *descriptor);
}

}  // namespace

bool is_server_reflection(std::string_view path) {
  return path == "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" ||
         path == "/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo";
}

task<> serve_server_reflection(client_request& request, call_protocol& protocol, schema_cache& schemas) {
  if (protocol.protobuf_encoding() != protobuf::encoding::binary || !protocol.supports_streams())
    throw request_failure(
        415, {code::unimplemented,
              "server reflection needs a streaming protocol with binary messages, such as gRPC"});
  protocol.body().limit_message_size(max_reflection_request_bytes);
  protocol.start_stream();
  while (true) {
    const auto message = co_await protocol.read_item();
    if (!message) co_return protocol.finish();
    const auto query = value_or_fail(protobuf::decode_reflection_request(*message));
    const auto services = co_await schemas.find_all();
    co_await request.yield_if_busy();
    auto answer = answer_query(query, services);
    succeed_or_fail(reserve(*request.memory(), answer.size(), stream_cancelled));
    protocol.write(protocol.framing().apply(std::move(answer)));
    co_await request.wait_for_output();
  }
}

}  // namespace troupe::gateway
