// An immutable copy of a Cap'n Proto struct in one flat buffer. Reading it skips bounds checks and traversal
// limits, and copies of this object share the buffer.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>

#include <capnp/any.h>
#include <capnp/message.h>

#include <troupe/values.hpp>

namespace troupe::virtual_actors {

class flat_struct {
 public:
  /// Creates a null pointer, which reads as a struct with default values.
  flat_struct() = default;
  /// Throws `kj::Exception` if `source` is malformed.
  explicit flat_struct(capnp::AnyStruct::Reader source)
      : size_(source.totalSize().wordCount + 1), words_(std::make_shared<std::uint64_t[]>(size_)) {
    capnp::copyToUnchecked(source, kj::arrayPtr(words(), size_));
  }
  /// Throws `kj::Exception` if `source` is neither null nor a well-formed struct.
  static flat_struct copy_of(capnp::AnyPointer::Reader source) {
    return source.isNull() ? flat_struct() : flat_struct(source.getAs<capnp::AnyStruct>());
  }
  /// Returns the struct that `write` creates in the pointer that it is given.
  static flat_struct written_by(detail::write_function write) {
    std::array<capnp::word, 128> first_segment{};
    capnp::MallocMessageBuilder message(kj::arrayPtr(first_segment.data(), first_segment.size()));
    write(message.getRoot<capnp::AnyPointer>());
    return copy_of(message.getRoot<capnp::AnyPointer>().asReader());
  }

  explicit operator bool() const { return words_ != nullptr; }
  /// The reader is valid for as long as this object or a copy of it exists.
  capnp::AnyPointer::Reader get() const {
    return words_ ? capnp::readMessageUnchecked<capnp::AnyPointer>(words()) : capnp::AnyPointer::Reader();
  }
  /// Returns a pointer that keeps the buffer alive, or null if there is no struct.
  std::shared_ptr<const void> owner() const { return {words_, words_.get()}; }
  /// Returns the struct as a single segment without framing.
  std::string_view bytes() const {
    return {reinterpret_cast<const char*>(words_.get()), size_ * sizeof(capnp::word)};
  }

 private:
  capnp::word* words() const { return reinterpret_cast<capnp::word*>(words_.get()); }

  std::size_t size_ = 0;  // in words
  std::shared_ptr<std::uint64_t[]> words_;
};

}  // namespace troupe::virtual_actors
