// A client that makes calls without generated code, for tools and gateways that discover interfaces at run
// time. Link `troupe::reflection` to use it.
//
//   const auto* method = view.find("get");  // `view` is an `interface_view`
//   capnp::MallocMessageBuilder message;
//   auto params = message.initRoot<capnp::DynamicStruct>(method->params);
//   params.set("user", "ann");
//   const auto reply = troupe::reflection::dynamic_client(node).start(*method, params.asReader()).wait();
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include <capnp/any.h>
#include <capnp/dynamic.h>
#include <capnp/message.h>

#include <troupe/client.hpp>
#include <troupe/method_traits.hpp>
#include <troupe/streams.hpp>

namespace troupe {
class node;
}
namespace troupe::detail {
class schema_filter;
}

namespace troupe::reflection {

struct method_view;

/// The information needed to address and route a call to a method.
struct method_info {
  std::string service;
  std::string name;
  std::uint64_t interface_id = 0;
  std::uint16_t ordinal = 0;
  rpc::method_traits traits;
  std::string policy;    // the load-balancing policy that the interface declares, if any
  std::string layout{};  // see `method_descriptor::layout`
  /// For internal use. If set, it selects the replicas that the method's calls may go to.
  std::weak_ptr<const detail::schema_filter> readers{};
};

/// A client for methods that are known only at run time. Like the
/// methods of a generated stub, the `start` functions return an unsent call; send it with `wait`, `then` or
/// `co_await`.
class dynamic_client {
 public:
  /// Creates a client that makes its calls from `caller`.
  explicit dynamic_client(const node& caller);
  /// For internal use.
  explicit dynamic_client(detail::channel_ptr channel) : channel_(std::move(channel)) {}

  /// Returns a copy whose calls are authorized as `principal` instead of as this node. Intended for gateways.
  /// REQUIRES: `principal` is not empty.
  dynamic_client on_behalf_of(std::string principal) const;
  /// Makes later calls report `deadline` to their handlers as `context::client_deadline`. Intended for
  /// gateways, which must enforce it themselves.
  void set_client_deadline(time_point deadline) { client_deadline_ = deadline; }

  /// Creates a unary call with a copy of `params`. The method's annotations and affinity key apply, as with a
  /// generated stub.
  call<capnp::AnyPointer> start(const method_view& method, capnp::DynamicStruct::Reader params) const;
  /// Like the function above, but sends the root of `params` without a copy. The call may destroy `params` on
  /// any thread. REQUIRES: the root is a `method.params`, and nothing else uses the message afterward.
  call<capnp::AnyPointer> start(const method_view& method,
                                std::shared_ptr<capnp::MessageBuilder> params) const;

  /// Creates a call to a server-streaming method. If `admit` is set, it is called with the size of each
  /// incoming item, and can fail the stream to limit memory use.
  stream_call<capnp::AnyPointer, capnp::AnyPointer> start_stream(const method_view& method,
                                                                 capnp::DynamicStruct::Reader params,
                                                                 size_admission admit = {}) const;

  /// Creates a call to a client-streaming method.
  upload_call<capnp::AnyPointer, capnp::AnyPointer> start_upload(const method_view& method,
                                                                 capnp::DynamicStruct::Reader params) const;
  /// Creates a call to a bidirectional streaming method. `admit` is as for `start_stream`.
  bidi_call<capnp::AnyPointer, capnp::AnyPointer, capnp::AnyPointer> start_bidi(
      const method_view& method, capnp::DynamicStruct::Reader params, size_admission admit = {}) const;

  /// Returns the timeout of a call that sets none: that of the service's traffic policy, or else of the IDL.
  duration timeout_of(const method_info& method) const;

 private:
  /// Creates an unsent call of a streaming method, with `params` as its parameters, and sets up its streams.
  detail::call_ptr prepare_streams(const method_view& method, capnp::DynamicStruct::Reader params) const;
  detail::call_ptr prepare(const method_view& method, capnp::DynamicStruct::Reader params) const;
  /// Creates an unsent call that is routed by `params`, but does not contain them yet.
  detail::call_ptr address(const method_view& method, capnp::DynamicStruct::Reader params) const;

  detail::channel_ptr channel_;
  std::string principal_;  // if empty, calls are authorized as this node
  time_point client_deadline_ = never;
};

}  // namespace troupe::reflection
