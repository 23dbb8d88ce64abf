#include "gateway/http/call_protocol.hpp"

#include <algorithm>
#include <new>

#include <troupe/detail/api/exception_message.hpp>

#include "base/escape.hpp"
#include "base/strings.hpp"
#include "gateway/error_filter.hpp"
#include "gateway/http/base64.hpp"
#include "gateway/http/request_headers.hpp"
#include "gateway/protobuf/grpc_messages.hpp"
#include "http/codec/uri.hpp"

namespace troupe::gateway {

namespace {

/// Returns nothing if the reason follows from the error code.
std::optional<http::end_reason> reason_of(const request_failure& failure) {
  const auto status = failure.http_status;
  if (failure.lists_attempts) return http::end_reason::upstream;
  if (status == 408) return http::end_reason::slow_client;
  if (status == 413) return http::end_reason::too_large;
  if (status == 400 || status == 405 || status == 415 || status == 505)
    return http::end_reason::invalid_request;
  return std::nullopt;
}

}  // namespace

void call_protocol::fail(const request_failure& failure) {
  if (request_.outcome().has_ended) return;
  request_.outcome().error_code = failure.standard_code();
  if (const auto reason = reason_of(failure)) request_.blame(*reason);
  request_.renew_memory();
  request_.exchange().allow_stalls(false);
  send_failure(failure);
}

http::reply call_protocol::make_json_error(request_failure failure) {
  const auto is_details = [](const auto& entry) { return entry.first == status_details_trailer; };
  if (const auto found = std::ranges::find_if(metadata.trailers, is_details);
      found != metadata.trailers.end())
    failure.details = protobuf::decode_status_details(found->second);
  std::erase_if(metadata.trailers, is_details);
  // A Connect client gets only the details that the handler has set.
  if (protobuf_encoding()) failure.lists_attempts = false;
  return error_reply(failure);
}

void add_metadata(http::header_list& headers, const metadata_list& entries, const std::string& prefix) {
  for (const auto& [key, value] : entries)
    headers.add(prefix + key, rpc::is_binary_key(key) ? encode_unpadded_base64(value) : value);
}

bool call_protocol::is_gzip_declared(std::string_view name) const {
  const auto compression = strings::to_lower(request_.header(name));
  if (compression.empty() || compression == "identity") return false;
  if (compression == "gzip") return true;
  throw request_failure(415, {code::unimplemented, "unsupported " + std::string(name) + " '" + compression +
                                                       "'; use gzip, or send the request uncompressed"});
}

task<> serve_in_protocol(http::client_request& request, const http::port_state& port,
                         std::function<task<>(call_protocol& protocol, std::string_view path)> serve) {
  const auto& config = port.config;
  const auto normalized = http::normalize_path(request.head().target);
  std::string_view path;
  if (normalized) path = remove_path_prefix(*normalized, config.path_prefix);
  auto media_type = media_type_of(request.head().headers);
  auto protocol = make_framed_protocol(request, media_type, config);
  if (!protocol) protocol = make_json_protocol(request, path, std::move(media_type), config);
  if (!normalized) co_return protocol->fail(error{code::not_found, normalized.error().message});
  try {
    co_await serve(*protocol, path);
  } catch (...) {
    fail_with_current_exception(*protocol, port);
  }
}

void fail_with_current_exception(call_protocol& protocol, const http::port_state& port) {
  const auto& config = port.config;
  try {
    throw;
  } catch (const request_failure& failure) {
    protocol.fail(failure);
  } catch (const std::bad_alloc&) {
    const error failure{
        code::resource_exhausted,
        "the gateway ran out of memory, and the call may have been executed; give the process more "
        "memory or lower max_memory_bytes"};
    port.log_internal_error(failure.message);
    protocol.fail(failure);
  } catch (...) {
    const error failure{code::internal, "the gateway " + describe_current_exception()};
    if (config.error_detail == error_detail_level::full)
      port.log_internal_error(escape_log_entry(failure.message));
    protocol.fail(error_filter(config, "", port.log_internal_error).apply(failure));
  }
}

}  // namespace troupe::gateway
