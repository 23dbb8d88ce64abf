#include "reflection/value_builder.hpp"

#include <bit>
#include <cstddef>
#include <cstring>

#include <capnp/list.h>
#include <kj/debug.h>

namespace troupe::reflection {

namespace {

kj::byte* data_at(capnp::AnyStruct::Builder& fields, std::uint32_t offset, std::uint8_t width) {
  auto data = fields.getDataSection();
  const auto bit = std::size_t{offset} * width;
  KJ_REQUIRE(bit + width <= data.size() * 8, "the schema places a field outside its struct");
  return data.begin() + bit / 8;
}

/// REQUIRES: `element` is not a struct.
capnp::ElementSize element_size_of(const type_entry& element) {
  if (element.is_pointer()) return capnp::ElementSize::POINTER;
  if (element.width == 0) return capnp::ElementSize::VOID;
  return element.visit_width([](auto zero) { return capnp::_::elementSizeForType<decltype(zero)>(); });
}

}  // namespace

value_builder struct_builder::operator[](const field_entry& field) {
  const auto& type = *field.type;
  if (field.discriminant)
    std::memcpy(data_at(fields_, field.discriminant_offset, 16), &*field.discriminant, sizeof(std::uint16_t));
  if (type.is_group) return {struct_builder(type, fields_), type};
  if (!type.is_pointer())
    return {value_builder::data_field{data_at(fields_, field.offset, type.width),
                                      static_cast<std::uint8_t>(field.offset % 8), field.default_bits},
            type};
  auto pointers = fields_.getPointerSection();
  KJ_REQUIRE(field.offset < pointers.size(), "the schema places a field outside its struct");
  return {type, pointers[field.offset]};
}

void struct_builder::clear(const field_entry& field) {
  auto target = (*this)[field];
  if (field.type->is_group)
    target.init_struct();
  else if (field.type->is_pointer())
    std::get<capnp::AnyPointer::Builder>(target.place_).clear();
  else if (field.type->width > 0)
    target.set_bits(field.default_bits);
}

void struct_builder::clear() {
  for (const auto& field : type_->fields())
    if (field.discriminant.value_or(0) == 0) clear(field);
}

value_builder list_builder::operator[](std::uint32_t index) {
  const auto& type = *element_;
  if (type.is_struct()) return {struct_builder(type, list_.as<capnp::List<capnp::AnyStruct>>()[index]), type};
  if (type.is_pointer()) return {type, list_.as<capnp::List<capnp::AnyPointer>>()[index]};
  return {value_builder::data_element{list_, index}, type};
}

void value_builder::set_bits(std::uint64_t bits) {
  if (auto* const element = std::get_if<data_element>(&place_))
    return type_->visit_width([&]<class Bits>(Bits) {
      element->list.as<capnp::List<Bits>>().set(element->index, static_cast<Bits>(bits));
    });
  const auto& [first_byte, first_bit, default_bits] = std::get<data_field>(place_);
  const auto stored = bits ^ default_bits;
  if (type_->width == 1)
    *first_byte = static_cast<kj::byte>((*first_byte & ~(1u << first_bit)) | (stored & 1) << first_bit);
  else
    std::memcpy(first_byte, &stored, type_->width / 8u);
}

void value_builder::set_real(double number) {
  set_bits(type_->width == 32 ? std::bit_cast<std::uint32_t>(static_cast<float>(number))
                              : std::bit_cast<std::uint64_t>(number));
}

std::span<char> value_builder::init_bytes(std::size_t size) {
  KJ_REQUIRE(std::in_range<capnp::uint>(size), "the value has 4 GiB or more");
  auto& pointer = std::get<capnp::AnyPointer::Builder>(place_);
  const auto count = static_cast<capnp::uint>(size);
  return {type_->form == value_form::text ? pointer.initAs<capnp::Text>(count).begin()
                                          : pointer.initAs<capnp::Data>(count).asChars().begin(),
          size};
}

list_builder value_builder::init_list(std::uint32_t size) {
  const auto& element = *type_->element;
  auto& pointer = std::get<capnp::AnyPointer::Builder>(place_);
  if (!element.is_struct()) return {element, pointer.initAsAnyList(element_size_of(element), size)};
  return {element, pointer.initAsListOfAnyStruct(element.data_words, element.pointer_count, size)};
}

struct_builder value_builder::init_struct() {
  if (auto* const pointer = std::get_if<capnp::AnyPointer::Builder>(&place_))
    return {*type_, pointer->initAsAnyStruct(type_->data_words, type_->pointer_count)};
  auto& existing = std::get<struct_builder>(place_);
  if (type_->is_group) existing.clear();
  return existing;
}

}  // namespace troupe::reflection
