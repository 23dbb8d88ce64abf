// One call that came over HTTP, until its answer is written.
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

#include "gateway/authenticator.hpp"
#include "gateway/buffered_call.hpp"
#include "gateway/client_connection.hpp"
#include "gateway/http/reply.hpp"
#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/inflight_tracker.hpp"
#include "gateway/schema_cache.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

class http_call {
 public:
  /// What all of them share; outlives them.
  struct surroundings {
    const options& how;
    const reflection::dynamic_client& calls;
    schema_cache& known;
    kj::Timer& timer;
    shutdown_signal& closing;
    gateway::authenticator& authenticator;
    inflight_tracker& unanswered;
    const std::function<void(const std::string&)>& log_throttled;
  };

  /// The call is made on behalf of `principal`.
  http_call(const surroundings& in, const std::string& principal, request asked, kj::AsyncInputStream& body,
            responder to, const client_connection& client)
      : in_(in),
        calls_(in.calls.on_behalf_of(principal)),
        asked_(std::move(asked)),
        body_(body),
        to_(std::move(to)),
        memory_(to_.memory()),
        client_(client),
        stream_params_(client.budget, client.address) {}

  kj::Promise<void> run();

 private:
  kj::Promise<void> admit(interface_ptr of);
  kj::Promise<void> answer();
  std::optional<reply> choose_method();
  /// What is wrong with its type, if anything.
  std::optional<reply> check_body() const;
  kj::Promise<std::optional<reply>> read_body();
  result<void> fill(capnp::DynamicStruct::Builder params) const;
  kj::Promise<void> call(std::shared_ptr<const void> message, capnp::DynamicStruct::Reader params);
  kj::Promise<void> respond(kj::Promise<buffered_call::outcome> outcome);
  /// The timeout of the whole call.
  duration timeout() const;
  kj::Promise<void> stream(capnp::DynamicStruct::Reader params);
  /// The parameters' stream is the body.
  kj::Promise<void> upload();
  /// The bytes that the router and the serving node each keep for as long as the stream is open.
  std::size_t stream_request_bytes(capnp::DynamicStruct::Reader params) const;
  template <class Call>
  Call prepared(Call made) const;

  const surroundings& in_;
  const reflection::dynamic_client calls_;
  request asked_;
  kj::AsyncInputStream& body_;
  responder to_;
  const std::shared_ptr<reservation> memory_;  // for the body, then the parameters, then the response
  const client_connection client_;
  reservation stream_params_;
  std::optional<buffered_call> unary_;
  interface_ptr interface_;
  const reflection::method_view* method_ = nullptr;  // of it
  std::string text_;                                 // the parameters
};

}  // namespace troupe::gateway
