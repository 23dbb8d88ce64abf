// What sees every call that a node makes and every request that it executes: for tokens, tenants, an audit,
// numbers of one's own. Given to a node as node_options::interceptors, in whose order they are asked.
//
//   class tenancy final : public troupe::interceptor {
//     troupe::result<void> before_call(troupe::intercepted_call& call) override {
//       return call.add_metadata("tenant", here()), troupe::result<void>();
//     }
//     void before_request(troupe::context& ctx, std::string_view) override {
//       if (ctx.metadata("tenant").empty()) ctx.fail(troupe::code::unauthenticated, "no tenant is named");
//     }
//   };
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include <troupe/base/result.hpp>
#include <troupe/base/time.hpp>
#include <troupe/context.hpp>
#include <troupe/detail/router/outgoing_call.hpp>

namespace troupe {

/// A call on its way out. Not to be kept.
class intercepted_call {
 public:
  explicit intercepted_call(router::outgoing_call& what) : what_(what) {}

  std::string_view service() const { return what_.service; }
  std::string_view method() const { return what_.method; }
  /// In `before_call`: true if this call resumes a stream. It then starts with the previous call's metadata.
  bool resumes_stream() const { return what_.has_stream_started(); }
  /// Travels to the handler as metadata; in place of what the caller says of the same key.
  void add_metadata(std::string key, std::string value) {
    router::set_metadata(what_.metadata, std::move(key), std::move(value));
  }

 private:
  router::outgoing_call& what_;
};

/// Shared by all threads of a node: what it keeps must bear that.
class interceptor {
 public:
  virtual ~interceptor() = default;

  /// On the thread that makes the call. An error refuses it: nothing is sent.
  /// It runs again each time a stream is resumed, so that it can replace an expired token. That happens on
  /// the event loop's thread, where it must not block. An error or an exception then ends the stream.
  virtual result<void> before_call(intercepted_call&) { return {}; }
  /// On the event loop's thread, where nothing may block. `problem`: null where there is an answer.
  virtual void after_call(const intercepted_call&, const call_error* /*problem*/, duration /*took*/) {}

  /// In the service's turn. `ctx.fail` or `ctx.respond` answers, and the handler does not run; after
  /// `ctx.reject` the caller tries another replica.
  virtual void before_request(context&, std::string_view /*method*/) {}
  /// Of those that ran, or were answered in their place.
  virtual void after_request(context&, std::string_view /*method*/, duration /*took*/) {}
};

}  // namespace troupe
