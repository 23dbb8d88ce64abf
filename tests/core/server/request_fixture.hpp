// Helpers that build incoming requests without a connection.
#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include <doctest/doctest.h>

#include <troupe/method_traits.hpp>
#include <troupe/time.hpp>

#include "server/incoming_request.hpp"
#include "wire/call.hpp"
#include "wire/frame.hpp"

namespace troupe::server::test {

/// Returns an authorizer for the service `test.Echo`. It allows any caller to use the method that
/// `make_request` calls.
inline security::authorizer echo_authorizer() {
  return {std::make_shared<const security::authorization_policy>(), "test.Echo", {{.name = "echo"}}};
}

struct request_params {
  std::uint64_t attempt = 1;
  std::uint8_t number = 1;  // 1 for the first attempt of a call, 2 for the first retry, and so on.
  rpc::criticality criticality = rpc::criticality::normal;
  std::uint32_t redirect_threshold = 0;
  duration remaining = 1s;
  rpc::trace_context trace{};
};

inline std::unique_ptr<incoming_request> make_request(const request_params& params, time_point now) {
  wire::request_envelope envelope;
  envelope.begin({.service = "test.Echo"});
  envelope.stamp({.attempt = {params.attempt},
                  .number = params.number,
                  .criticality = params.criticality,
                  .redirect_threshold = params.redirect_threshold,
                  .remaining = params.remaining},
                 params.trace);
  auto request =
      std::make_unique<incoming_request>(wire::copy_to_frame(envelope.message()), wire::frame_limits{}, now);
  request->head.caller = std::make_shared<const sender>();
  return request;
}

/// Returns the error in the response to `request`, with the error text cleared. REQUIRES: the request has
/// failed.
inline wire::failure failure_of(incoming_request& request) {
  const wire::message message(wire::copy_to_frame(request.response.envelope.message()), wire::frame_limits{});
  auto failed = wire::read_reply(message).value().failed.value();
  failed.message = {};
  return failed;
}

}  // namespace troupe::server::test
