// Handles one call received over HTTP, from after its headers are parsed until the response is written.
//
// The call looks up the service's schema, converts the JSON parameters to Cap'n Proto, and invokes the method
// as a unary, server-streaming or client-streaming call. Bidirectional streams are not supported.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include <capnp/dynamic.h>
#include <kj/async-io.h>
#include <kj/async.h>
#include <kj/timer.h>

#include <troupe/gateway/interface/options.hpp>
#include <troupe/reflection/dynamic_client.hpp>
#include <troupe/reflection/interface_view.hpp>

#include "gateway/buffered_call.hpp"
#include "gateway/client_connection.hpp"
#include "gateway/error_filter.hpp"
#include "gateway/http/http_authenticator.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/inflight_tracker.hpp"
#include "gateway/schema_cache.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

class http_call {
 public:
  /// The objects that all calls share. They must outlive every call.
  struct dependencies {
    const options& config;
    const reflection::dynamic_client& cluster_client;
    schema_cache& schemas;
    kj::Timer& timer;
    shutdown_signal& shutdown;
    http_authenticator& authenticator;
    inflight_tracker& inflight;
    const std::function<void(const std::string&)>& log_throttled;
  };

  /// The serving node authorizes the call as `caller`.
  http_call(const dependencies& deps, http_caller caller, request parsed_request, kj::AsyncInputStream& body,
            responder output, const client_connection& client)
      : deps_(deps),
        cluster_client_(deps.cluster_client.on_behalf_of(caller.principal)),
        errors_(deps.config, caller.principal, deps.log_throttled),
        caller_(std::move(caller)),
        request_(std::move(parsed_request)),
        body_(body),
        output_(std::move(output)),
        memory_(output_.memory()),
        client_(client),
        stream_request_memory_(client.budget, client.address) {}

  /// Executes the call and writes the response. This object must outlive the promise.
  kj::Promise<void> run();

 private:
  kj::Promise<void> dispatch(service_ptr service_interface);
  kj::Promise<void> execute();
  /// Looks up the requested method and sets `method_`. Returns an error response if the method does not
  /// exist, or does not accept the request's HTTP verb or content type.
  std::optional<reply> resolve_method();
  /// Returns an error response if the body's content type does not suit the method.
  std::optional<reply> check_content_type() const;
  kj::Promise<std::optional<reply>> read_body();
  result<void> decode_params(capnp::DynamicStruct::Builder params) const;
  kj::Promise<void> call_unary(std::shared_ptr<const void> message, capnp::DynamicStruct::Reader params);
  kj::Promise<void> send_response(kj::Promise<buffered_call::outcome> outcome);
  /// Returns the timeout for the whole call. This is the Connect-Timeout-Ms header, capped at
  /// `gateway.max_timeout`, or the method's default timeout if the header is absent.
  duration timeout() const;
  kj::Promise<void> call_server_stream(capnp::DynamicStruct::Reader params);
  /// Executes a client-streaming call, forwarding the HTTP request body as the stream's items.
  kj::Promise<void> call_client_stream();
  /// Fails with DISCONNECTED when the caller's credentials expire.
  kj::Promise<void> fail_when_expired();
  /// Estimates the memory taken by a streaming call's parameters and metadata. The router and the serving
  /// node each keep a copy of them while the stream is open. The estimate includes a fixed overhead per
  /// stream.
  std::size_t stream_request_bytes(capnp::DynamicStruct::Reader params) const;
  template <class Call>
  Call apply_request_options(Call unsent_call) const;

  const dependencies& deps_;
  const reflection::dynamic_client cluster_client_;
  const error_filter errors_;
  const http_caller caller_;
  request request_;
  kj::AsyncInputStream& body_;
  responder output_;
  /// The call's memory reservation. It covers first the HTTP body, then the decoded parameters, and finally
  /// the response.
  const std::shared_ptr<reservation> memory_;
  const client_connection client_;
  reservation stream_request_memory_;
  std::optional<buffered_call> unary_call_;
  service_ptr interface_;
  const reflection::method_view* method_ = nullptr;  // points into `interface_`
  std::string params_json_;
};

}  // namespace troupe::gateway
