#include <cstring>
#include <limits>
#include <stdexcept>
#include <string>
#include <utility>

#include <capnp/serialize.h>

#include <troupe/error_details.hpp>

#include "base/format_bytes.hpp"
#include "wire/kj_errors.hpp"
#include "wire/validation.hpp"

namespace troupe {

namespace {

/// `decode` validates the message, so it needs no traversal limit; see validation.hpp.
constexpr capnp::ReaderOptions details_reader_options{
    .traversalLimitInWords = std::numeric_limits<std::uint64_t>::max(), .nestingLimit = 64};

}  // namespace

struct error_details::storage {
  /// Throws `kj::Exception` if `message` is not a message whose root is a struct.
  storage(std::uint64_t id, kj::Array<capnp::word> message)
      : type_id(id),
        words(std::move(message)),
        reader(words, details_reader_options),
        root(reader.getRoot<capnp::AnyPointer>()) {
    (void)root.getAs<capnp::AnyStruct>();
  }

  std::uint64_t type_id;
  kj::Array<capnp::word> words;
  capnp::FlatArrayMessageReader reader;
  capnp::AnyPointer::Reader root;
};

error_details error_details::encode(std::uint64_t type_id, detail::write_function write) {
  capnp::MallocMessageBuilder message;
  write(message.getRoot<capnp::AnyPointer>());
  const auto words = capnp::messageToFlatArray(message);
  auto details = decode(type_id, std::as_bytes(std::span(words.begin(), words.size())));
  if (!details) throw std::length_error(details.error().message);
  return *std::move(details);
}

result<error_details> error_details::decode(std::uint64_t type_id, std::span<const std::byte> encoded) {
  if (encoded.size() > max_bytes)
    return error{code::invalid_argument, "the size of the error details is " + format_bytes(encoded.size()) +
                                             ", over the limit of " + format_bytes(max_bytes) +
                                             "; return large data as results"};
  if (type_id == 0 || encoded.empty() || encoded.size() % sizeof(capnp::word) != 0)
    return error{code::invalid_argument, "malformed error details: the type or the message is incomplete"};
  auto words = kj::heapArray<capnp::word>(encoded.size() / sizeof(capnp::word));
  std::memcpy(words.asBytes().begin(), encoded.data(), encoded.size());
  return wire::try_read<error_details>("malformed error details", [&]() -> result<error_details> {
    const auto defect = wire::validate({words.begin(), words.size()}, details_reader_options.nestingLimit);
    if (defect != wire::message_defect::none)
      return error{code::invalid_argument, "malformed error details: " + std::string(wire::describe(defect))};
    error_details details;
    details.storage_ = std::make_shared<storage>(type_id, std::move(words));
    return details;
  });
}

std::uint64_t error_details::type_id() const { return storage_ ? storage_->type_id : 0; }

capnp::AnyPointer::Reader error_details::content() const {
  return storage_ ? storage_->root : capnp::AnyPointer::Reader();
}

std::span<const std::byte> error_details::bytes() const {
  if (!storage_) return {};
  return std::as_bytes(std::span(storage_->words.begin(), storage_->words.size()));
}

}  // namespace troupe
