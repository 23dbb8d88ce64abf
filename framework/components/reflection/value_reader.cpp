#include "reflection/value_reader.hpp"

#include <capnp/list.h>

#include "wire/text.hpp"

namespace troupe::reflection {

namespace {

/// Throws `kj::Exception` unless the elements at `pointer` are large enough for the type `element`.
capnp::AnyList::Reader read_checked_list(capnp::AnyPointer::Reader pointer, const type_entry& element) {
  if (element.is_struct()) return detail::read_elements(pointer);
  if (element.is_pointer()) return pointer.getAs<capnp::List<capnp::Data>>();
  if (element.width == 0) return pointer.getAs<capnp::List<capnp::Void>>();
  return element.visit_width(
      [&](auto zero) -> capnp::AnyList::Reader { return pointer.getAs<capnp::List<decltype(zero)>>(); });
}

map_key to_map_key(const value_reader& key) {
  if (key.type().form == value_form::text) return key.bytes();
  const auto value = key.unwrapped();
  if (value.type().form == value_form::boolean) return value.bits() != 0;
  if (value.type().form == value_form::signed_integer) return value.as_signed();
  return value.bits();
}

}  // namespace

value_reader::value_reader(const type_entry& type, capnp::AnyPointer::Reader pointer) : type_(&type) {
  if (type.form == value_form::text)
    content_ = wire::view_of(pointer.getAs<capnp::Text>());
  else if (type.form == value_form::data)
    content_ = wire::bytes_of(pointer.getAs<capnp::Data>());
  else if (type.form == value_form::list)
    content_ = read_checked_list(pointer, *type.element);
  else if (type.is_struct())
    content_ = pointer.getAs<capnp::AnyStruct>();
}

value_reader value_reader::operator[](std::uint32_t index) const {
  const auto& element = *type_->element;
  auto list = std::get<capnp::AnyList::Reader>(content_);
  if (element.is_struct()) return {element, list.as<capnp::List<capnp::AnyStruct>>()[index]};
  if (element.is_pointer()) return {element, list.as<capnp::List<capnp::AnyPointer>>()[index]};
  if (element.width == 0) return {element, std::uint64_t{0}};
  return {element, element.visit_width([&](auto zero) -> std::uint64_t {
            return list.as<capnp::List<decltype(zero)>>()[index];
          })};
}

std::string key_text(const map_key& key) {
  if (const auto* text = std::get_if<std::string_view>(&key)) return std::string(*text);
  if (const auto* flag = std::get_if<bool>(&key)) return *flag ? "true" : "false";
  if (const auto* number = std::get_if<std::int64_t>(&key)) return std::to_string(*number);
  return std::to_string(std::get<std::uint64_t>(key));
}

map_index::map_index(const value_reader& map) : entries(map.get(map.type().fields().front())) {
  const auto& key = entries.type().element->fields().front();
  for (std::uint32_t i = 0; i < entries.size(); ++i) positions[to_map_key(entries[i].get(key))] = i;
}

opaque_value unknown_field_reader::parse(const value_reader& message) {
  if (detail::pointer_at(message.as_struct(), 0).isNull()) return {};
  const auto& parser = parsers_.try_emplace(&message.type(), message.type().schema.asStruct()).first->second;
  return parser.parse(message.as_struct(), budget_);
}

}  // namespace troupe::reflection
