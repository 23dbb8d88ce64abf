#include "reflection_client.hpp"

#include <set>
#include <utility>

#include <troupe/combinators.hpp>

#include "gateway/protobuf/grpc_messages.hpp"
#include "gateway/protobuf/wire_fields.hpp"

namespace troupe::attach {

namespace {

using query = protobuf::reflection_query;

// The field numbers in a response, and in a `FileDescriptorProto`.
constexpr int files_field = 4, services_field = 6, file_name_field = 1, dependency_field = 3;
constexpr std::size_t max_files = 2000, max_mebibytes = 16;

/// Sends one request, and returns the response. Each request gets a stream of its own, so that a server never
/// omits a file because it has sent it before.
task<result<std::string>> query_server(upstream& server, const char* version, query kind,
                                       std::string argument) {
  const auto path = std::string("/grpc.reflection.") + version + ".ServerReflection/ServerReflectionInfo";
  grpc_call call(server, path);
  auto response = co_await with_timeout(
                      10s, call.exchange(protobuf::message_with_string(static_cast<int>(kind), argument)))
                      .result();
  if (!response) co_return response.error();
  if (auto ended = call.outcome(); ended.status.code != code::ok) co_return ended.status;
  co_return *std::move(response);
}

}  // namespace

task<result<reflected_files>> fetch_by_reflection(upstream& server, const options& config) {
  result<std::string> listed = std::string();
  const char* version = "v1";
  for (;; version = "v1alpha") {
    listed = co_await query_server(server, version, query::services, "*");
    if (listed) break;
    if (listed.error().code != code::unimplemented || version != std::string_view("v1"))
      co_return listed.error();
  }
  reflected_files found;
  std::vector<std::pair<query, std::string>> pending;
  for (const auto& service :
       protobuf::wire_fields(protobuf::wire_fields(*listed).string(services_field)).strings(1))
    if (auto name = protobuf::wire_fields(service).string(1); is_selected(name, config))
      pending.emplace_back(query::file_by_symbol, found.services.emplace_back(std::move(name)));
  std::set<std::string> received, requested;
  for (std::size_t i = 0, bytes = 0; i < pending.size(); ++i) {
    if (pending[i].first == query::file_by_name && received.contains(pending[i].second)) continue;
    const auto response = co_await query_server(server, version, pending[i].first, pending[i].second);
    if (!response) co_return response.error();
    // A file that the server lacks may define only options. The importer reports it if it is needed.
    for (auto& descriptor :
         protobuf::wire_fields(protobuf::wire_fields(*response).string(files_field)).strings(1)) {
      const protobuf::wire_fields file(descriptor);
      if (!received.insert(file.string(file_name_field)).second) continue;
      for (auto& dependency : file.strings(dependency_field))
        if (requested.insert(dependency).second)
          pending.emplace_back(query::file_by_name, std::move(dependency));
      bytes += found.descriptors.emplace_back(std::move(descriptor)).size();
    }
    if (std::max(received.size(), pending.size()) > max_files || bytes > max_mebibytes << 20)
      co_return error{code::out_of_range, "the schema has more than " + std::to_string(max_files) +
                                              " files or " + std::to_string(max_mebibytes) + " MiB"};
  }
  co_return found;
}

}  // namespace troupe::attach
