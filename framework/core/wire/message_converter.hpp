// The server's hook for converting messages between two versions of a schema that was imported from a .proto
// file. The component `troupe::proto_layout` implements it.
//
// Each request to an imported method carries the caller's *layout*, the position of each field in its
// version. `RequestExtension.layout` in call.capnp specifies the encoding.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>

#include <capnp/any.h>

#include "wire/message.hpp"

namespace troupe::wire {

/// Immutable, and therefore thread-safe. The conversions accept untrusted messages, and throw `kj::Exception`
/// if a message cannot be converted.
class message_converter {
 public:
  virtual ~message_converter() = default;

  /// Returns an estimate of the memory that this object uses.
  virtual std::size_t bytes() const = 0;
  virtual bool takes_stream() const = 0;
  virtual bool returns_stream() const = 0;

  /// Converts the caller's parameters or stream item, and returns an item frame that holds the result.
  virtual message_ptr convert_request(capnp::AnyPointer::Reader request) const = 0;
  /// Converts the replica's results or stream item. `output` is called after `response` has been read, so it
  /// may free that.
  virtual void convert_response(capnp::AnyPointer::Reader response,
                                const std::function<capnp::AnyPointer::Builder()>& output) const = 0;
};

/// Returns a converter between two encoded layouts, or null if one is invalid. This weak symbol is null
/// unless the program links the component, without which a node refuses to host an imported method.
[[gnu::weak]] std::shared_ptr<const message_converter> make_message_converter(std::string_view replica,
                                                                              std::string_view caller);

/// Returns the start of an encoded layout, which identifies the method by its name and its streams. Returns
/// an empty string if that is malformed.
std::string_view signature_of(std::string_view layout);

}  // namespace troupe::wire
