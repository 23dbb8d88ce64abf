// Interceptors: hooks that run around every call that a node makes and every request that it executes. Use
// them for authentication tokens, tenancy, auditing or custom metrics. Register them in
// `node_options::interceptors`; they run in that order.
//
//   class tenant_interceptor final : public troupe::interceptor {
//     troupe::result<void> before_call(troupe::intercepted_call& call) override {
//       call.add_metadata("tenant", current_tenant());
//       return {};
//     }
//   };
//
// Interceptors also see the calls of the built-in `troupe.Admin` service, which `troupe up` and the other
// commands use. Before you reject requests in `before_request`, read framework/docs/guides/middleware.md.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/router/outgoing_call.hpp>

namespace troupe {

/// An interceptor's view of an outgoing call. It is valid only until the hook returns.
class intercepted_call {
 public:
  explicit intercepted_call(router::outgoing_call& outgoing) : call_(outgoing) {}

  std::string_view service() const { return call_.service; }
  std::string_view method() const { return call_.method; }
  /// Returns true, in `before_call`, if the router made this call to resume an interrupted stream. Such a
  /// call initially has the metadata of the interrupted call.
  bool resumes_stream() const { return call_.has_stream_started(); }
  /// Adds a metadata entry, which the handler reads with `context::metadata`. It replaces any existing entry
  /// with the same key.
  void add_metadata(std::string key, std::string value) {
    router::set_metadata(call_.metadata, std::move(key), std::move(value));
  }

 private:
  router::outgoing_call& call_;
};

/// The base class of interceptors. All threads of a node share one instance, so it must be thread-safe.
class interceptor {
 public:
  virtual ~interceptor() = default;

  /// Runs before a call is sent, on the calling thread. Returning an error fails the call without sending it.
  ///
  /// It runs again each time a stream is resumed, so that it can replace an expired token. That happens on
  /// the event loop thread, where it must not block. An error or an exception then ends the stream.
  virtual result<void> before_call(intercepted_call&) { return {}; }
  /// Runs when a call has completed, on the event loop thread, so it must not block. `failure` is null if the
  /// call succeeded.
  virtual void after_call(const intercepted_call&, const call_error* /*failure*/, duration /*elapsed*/) {}

  /// Runs before the handler, on the service's actor. Calling `ctx.fail`, `ctx.respond` or `ctx.reject` skips
  /// the handler and the remaining `before_request` hooks. After `ctx.reject`, the caller may retry on
  /// another replica.
  virtual void before_request(context&, std::string_view /*method*/) {}
  /// Runs on the service's actor after the handler has finished, or after an interceptor has responded in its
  /// place.
  virtual void after_request(context&, std::string_view /*method*/, duration /*elapsed*/) {}
};

}  // namespace troupe
