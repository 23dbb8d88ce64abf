#include <algorithm>
#include <cstring>
#include <stdexcept>
#include <string>

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/exception.h>

#include <troupe/values.hpp>

#include "base/format_bytes.hpp"
#include "base/nesting_limit.hpp"
#include "wire/values/pending_blob.hpp"

namespace troupe {

// --- Opaque values -------------------------------------------------------------------------------------

byte_vector to_bytes(std::string_view text) {
  const auto data = std::as_bytes(std::span(text));
  return {data.begin(), data.end()};
}

opaque_value::opaque_value(capnp::AnyPointer::Reader source) {
  if (source.isNull()) return;
  const std::size_t size = source.targetSize().wordCount + 1;
  const auto words = std::make_shared<std::uint64_t[]>(size);
  capnp::FlatMessageBuilder message(kj::arrayPtr(reinterpret_cast<capnp::word*>(words.get()), size));
  message.getRoot<capnp::AnyPointer>().set(source);
  words_ = words;
}

capnp::AnyPointer::Reader opaque_value::reader() const {
  if (!words_) return {};
  return capnp::readMessageUnchecked<capnp::AnyPointer>(reinterpret_cast<const capnp::word*>(words_.get()));
}

bool opaque_value::operator==(const opaque_value& other) const {
  return words_ == other.words_ || reader() == other.reader();
}

namespace detail {

namespace {

[[noreturn]] void throw_malformed(const std::string& reason) {
  throw kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__, kj::heapString(reason.c_str()));
}

kj::Array<capnp::word> aligned_copy(std::string_view encoded) {
  auto words = kj::heapArray<capnp::word>(encoded.size() / sizeof(capnp::word));
  std::copy_n(encoded.begin(), words.asChars().size(), words.asChars().begin());
  return words;
}

/// Creates a `capnp::Text` or `capnp::Data`. The caller must write all `size` bytes, which may be
/// uninitialized.
template <class Blob>
auto* init_for_overwrite(capnp::AnyPointer::Builder& target, std::size_t size) {
  constexpr capnp::uint max_zeroed_bytes = 1024;
  if (size <= max_zeroed_bytes) return target.initAs<Blob>(checked_size(size)).begin();
  wire::pending_blob_bytes = size;
  KJ_DEFER(wire::pending_blob_bytes = 0);
  return target.initAs<Blob>(checked_size(size)).begin();
}

}  // namespace

std::string encode_message(write_function write) {
  constexpr capnp::uint first_segment_words = 64;
  capnp::MallocMessageBuilder message(first_segment_words);
  write(message.getRoot<capnp::AnyPointer>());
  const auto words = capnp::messageToFlatArray(message);
  return {words.asChars().begin(), words.asChars().size()};
}

void decode_message(std::string_view message, read_function read) {
  const auto words = aligned_copy(message);
  // The traversal limit rejects aliased pointers. It allows for reading a part twice, to measure it,
  // and for some list elements that take no space.
  capnp::FlatArrayMessageReader reader(
      words, {.traversalLimitInWords = 8 * words.size() + 4096, .nestingLimit = nesting_limit});
  decode_budget budget(message.size());
  read(reader.getRoot<capnp::AnyPointer>(), budget);
}

opaque_value encode_opaque(write_function write) {
  std::array<capnp::word, 64> first_segment{};
  capnp::MallocMessageBuilder message(kj::arrayPtr(first_segment.data(), first_segment.size()));
  const auto root = message.getRoot<capnp::AnyPointer>();
  write(root);
  return opaque_value(root.asReader());
}

opaque_value embedded_value(std::string_view segment) {
  const auto words = aligned_copy(segment);
  return opaque_value(capnp::readMessageUnchecked<capnp::AnyPointer>(words.begin()));
}

// --- Reading -------------------------------------------------------------------------------------------

void decode_budget::throw_exceeded() const {
  const auto reason = "the decoded value would need more than " + format_bytes(limit_) +
                      " of memory; send long lists in parts, or use a zero-copy handler or stub";
  throw kj::Exception(kj::Exception::Type::OVERLOADED, __FILE__, __LINE__, kj::heapString(reason.c_str()));
}

struct_reader::struct_reader(capnp::AnyStruct::Reader source, std::span<std::uint64_t> data,
                             std::span<bool> is_pointer_read, decode_budget& budget)
    : data_(source.getDataSection()),
      pointers_(source.getPointerSection()),
      unread_data_(data),
      is_pointer_read_(is_pointer_read),
      budget_(budget) {
  if (const auto size = std::min(data_.size(), data.size_bytes()); size > 0)
    std::memcpy(data.data(), data_.begin(), size);
}

bool struct_reader::is_unread(capnp::uint pointer_index) const {
  const bool is_read = pointer_index < is_pointer_read_.size() && is_pointer_read_[pointer_index];
  return !is_read && !pointers_[pointer_index].isNull();
}

unknown_fields struct_reader::unread() const {
  // Leave out trailing zeros, so that equal fields give an equal result whatever size the sender has used.
  const auto known_bytes = unread_data_.size_bytes();
  auto data_bytes = data_.size();
  while (data_bytes > known_bytes && data_[data_bytes - 1] == 0) --data_bytes;
  auto pointer_count = pointers_.size();
  while (pointer_count > 0 && !is_unread(pointer_count - 1)) --pointer_count;
  if (data_bytes <= known_bytes && pointer_count == 0 &&
      std::all_of(unread_data_.begin(), unread_data_.end(), [](auto word) { return word == 0; }))
    return {};

  const auto data_words = static_cast<std::uint16_t>((std::max(data_bytes, known_bytes) + 7) / 8);
  const auto unknown_words = data_words - unread_data_.size() + pointer_count -
                             std::min<std::size_t>(pointer_count, is_pointer_read_.size());
  if (unknown_words > decode_budget::max_unknown_words && !budget_.is_unlimited())
    throw_malformed("a struct is " + std::to_string(unknown_words) +
                    " words larger than this program's version of it, "
                    "and the limit is " +
                    std::to_string(decode_budget::max_unknown_words) + "; upgrade this program");
  return {encode_opaque([&](capnp::AnyPointer::Builder target) {
    auto copy = target.initAsAnyStruct(data_words, static_cast<std::uint16_t>(pointer_count));
    auto* const data = copy.getDataSection().begin();
    std::copy_n(data_.begin(), data_bytes, data);
    std::copy_n(reinterpret_cast<const kj::byte*>(unread_data_.data()), known_bytes, data);
    for (capnp::uint i = 0; i < pointer_count; ++i)
      if (is_unread(i)) copy.getPointerSection()[i].set(pointers_[i]);
    constexpr std::size_t allocation_overhead = 48;
    budget_.charge(target.targetSize().wordCount * sizeof(capnp::word) + allocation_overhead);
  })};
}

void read_blob(capnp::AnyPointer::Reader source, std::string& value, decode_budget& budget) {
  const auto text = source.getAs<capnp::Text>();
  budget.charge(text.size());
  value.assign(text.begin(), text.size());
}

void read_blob(capnp::AnyPointer::Reader source, byte_vector& value, decode_budget& budget) {
  const auto data = source.getAs<capnp::Data>();
  budget.charge(data.size());
  const auto* const first = reinterpret_cast<const std::byte*>(data.begin());
  value.assign(first, first + data.size());
}

capnp::List<capnp::AnyStruct>::Reader read_elements(capnp::AnyPointer::Reader source) {
  const auto list = source.getAs<capnp::AnyList>();
  if (list.getElementSize() == capnp::ElementSize::BIT)
    throw_malformed("found a list of Bool where the schema has another kind of list");
  return list.as<capnp::List<capnp::AnyStruct>>();
}

capnp::AnyPointer::Reader pointer_at(capnp::AnyStruct::Reader source, capnp::uint index) {
  const auto pointers = source.getPointerSection();
  return index < pointers.size() ? pointers[index] : capnp::AnyPointer::Reader();
}

// --- Writing -------------------------------------------------------------------------------------------

void struct_writer::restore(const unknown_fields& unknown) {
  const auto source = unknown.content.reader().getAs<capnp::AnyStruct>();
  std::copy_n(source.getDataSection().begin(), source.getDataSection().size(), data_.begin());
  for (capnp::uint i = 0; const auto field : source.getPointerSection()) pointers_[i++].set(field);
}

capnp::uint checked_size(std::size_t size) {
  if (size >= (1u << 29) - 1)
    throw std::length_error("a string or list of size " + std::to_string(size) +
                            " does not fit into a message; send it as a stream");
  return static_cast<capnp::uint>(size);
}

void write_blob(capnp::AnyPointer::Builder target, std::string_view text) {
  std::copy(text.begin(), text.end(), init_for_overwrite<capnp::Text>(target, text.size()));
}

void write_blob(capnp::AnyPointer::Builder target, std::span<const std::byte> data) {
  auto* const copy = init_for_overwrite<capnp::Data>(target, data.size());
  std::copy(data.begin(), data.end(), reinterpret_cast<std::byte*>(copy));
}

struct_layout size_with(struct_layout known, const unknown_fields& unknown) {
  const auto source = unknown.content.reader().getAs<capnp::AnyStruct>();
  const auto data_words = static_cast<std::uint16_t>(source.getDataSection().size() / sizeof(capnp::word));
  const auto pointers = static_cast<std::uint16_t>(source.getPointerSection().size());
  return {known.id, std::max(known.data_words, data_words), std::max(known.pointers, pointers)};
}

capnp::List<capnp::AnyStruct>::Builder init_elements(capnp::AnyPointer::Builder target, std::size_t count,
                                                     struct_layout known, struct_layout needed) {
  const auto bytes_of = [count](struct_layout size) {
    return count * (std::size_t{size.data_words} + size.pointers) * sizeof(capnp::word);
  };
  if (const auto growth = bytes_of(needed) - bytes_of(known); growth > decode_budget::max_growth_bytes)
    throw std::length_error("the unknown fields of an element would add " + format_bytes(growth) +
                            " to a list; clear that element's unknown_fields");
  return target.initAsListOfAnyStruct(needed.data_words, needed.pointers, checked_size(count));
}

}  // namespace detail

}  // namespace troupe
