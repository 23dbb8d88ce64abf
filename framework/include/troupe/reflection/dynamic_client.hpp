// Calls without generated code: for tools and gateways that learn an interface while they run.
#pragma once

#include <concepts>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include <capnp/any.h>
#include <capnp/dynamic.h>

#include <troupe/client.hpp>
#include <troupe/rpc/method_traits.hpp>
#include <troupe/stream_response.hpp>
#include <troupe/upload.hpp>

namespace troupe::reflection {

struct method_view;

/// A method as a call needs it.
struct method_info {
  std::string service;
  std::string name;
  std::uint64_t interface_id = 0;
  std::uint16_t ordinal = 0;
  rpc::method_traits traits;
  std::string policy;  // that the interface declares; empty: none
};

class dynamic_client {
 public:
  explicit dynamic_client(std::shared_ptr<router::channel> port) : port_(std::move(port)) {}

  /// A copy whose calls are authorized as `principal` instead of as this node. For gateways.
  /// REQUIRES: `principal` is not empty.
  dynamic_client on_behalf_of(std::string principal) const;

  /// A call with these parameters, as a generated stub would make it: with every trait that is declared, and
  /// to the replica that the affinity key prefers.
  call<capnp::AnyPointer> start(const method_view& called, capnp::DynamicStruct::Reader params) const;

  /// The same of a method with a stream (method_view::result_item_type). If `admit` is set, it limits the
  /// stream's memory: see router::incoming_stream::limit_memory.
  stream_call<capnp::AnyPointer, capnp::AnyPointer> start_stream(const method_view& called,
                                                                 capnp::DynamicStruct::Reader params,
                                                                 router::item_admission admit = {}) const;

  /// Of one that takes a stream (method_view::param_item_type); `start_bidi` where it gives one as well.
  upload_call<capnp::AnyPointer, capnp::AnyPointer> start_upload(const method_view& called,
                                                                 capnp::DynamicStruct::Reader params) const;
  bidi_call<capnp::AnyPointer, capnp::AnyPointer, capnp::AnyPointer> start_bidi(
      const method_view& called, capnp::DynamicStruct::Reader params) const;

  /// `build` gets the capnp::AnyPointer::Builder of the parameters; `affinity` is the hash of the key, if
  /// any.
  template <std::invocable<capnp::AnyPointer::Builder> Build>
  call<capnp::AnyPointer> start(const method_info& called, std::optional<std::uint64_t> affinity,
                                Build&& build) const {
    auto made = prepare(called);
    made->affinity = affinity;
    build(made->params());
    return {std::move(made), port_};
  }

 private:
  /// With what it needs to read a stream, and to send one.
  router::call_ptr prepare_streams(const method_view& called, capnp::DynamicStruct::Reader params) const;
  router::call_ptr prepare(const method_info& called) const;
  router::call_ptr prepare(const method_view& called, capnp::DynamicStruct::Reader params) const;

  std::shared_ptr<router::channel> port_;
  std::string principal_;  // empty: this node itself
};

}  // namespace troupe::reflection
