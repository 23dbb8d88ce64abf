// What `state`, `state_map` and `state_log` have in common: the encoding of keys and values, and paging.
#pragma once

#include <algorithm>
#include <concepts>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <troupe/detail/api/activation_context.hpp>
#include <troupe/state_ref.hpp>

namespace troupe::detail {

/// Encodes a key so that the order of the bytes is the order of the keys.
inline std::string encode_key(std::string key) { return key; }
template <std::integral Number>
std::string encode_key(Number key) {
  const auto bits = static_cast<std::uint64_t>(key) ^ (std::uint64_t{std::is_signed_v<Number>} << 63);
  std::string bytes(8, '\0');
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<char>(bits >> (56 - 8 * i));
  return bytes;
}

template <class Key>
Key decode_key(std::string_view bytes) {
  if constexpr (std::integral<Key>) {
    std::uint64_t bits = 0;
    for (const char byte : bytes) bits = bits << 8 | static_cast<unsigned char>(byte);
    return static_cast<Key>(bits ^ (std::uint64_t{std::is_signed_v<Key>} << 63));
  } else {
    return Key(bytes);
  }
}

/// A stored item is a struct, so a string or a list becomes the only field of one.
template <class T>
inline constexpr bool is_stored_directly = generated_struct<T> || scalar<T> || map_type<T>;

template <class T>
void write_item(capnp::AnyPointer::Builder target, const T& value) {
  write_pointer(is_stored_directly<T> ? target : target.initAsAnyStruct(0, 1).getPointerSection()[0], value);
}

template <class T>
T read_item(capnp::AnyPointer::Reader source) {
  return decode_trusted<T>(is_stored_directly<T> ? source : pointer_at(source.getAs<capnp::AnyStruct>(), 0));
}

template <class T>
struct typed_value final : state_value {
  static std::unique_ptr<state_value> make() { return std::make_unique<typed_value>(); }
  static std::shared_ptr<T> of(const std::shared_ptr<state_value>& erased) {
    return {erased, &static_cast<typed_value&>(*erased).value};
  }

  void read(capnp::AnyPointer::Reader source) override { value = read_item<T>(source); }
  void write(capnp::AnyPointer::Builder target) const override { write_item(target, value); }
  bool is_default() const override { return value == T(); }

  T value{};
};

/// `Item` is an aggregate of a `Key` and a member `value`.
template <class Item, class Key>
Item decode_stored(const stored_item& stored) {
  return {decode_key<Key>(stored.key), read_item<std::remove_const_t<decltype(Item::value)>>(stored.value)};
}

/// Returns the first `limit` items of `scan`, or all of them if there are fewer.
template <class Item, class Key>
task<std::vector<Item>> collect_items(collection_context& collections, item_scan scan, std::uint32_t limit) {
  std::vector<Item> items;
  scan.kept_bytes = 0;
  while (items.size() < limit) {
    scan.page_items = std::min(item_scan::max_page_items, limit - static_cast<std::uint32_t>(items.size()));
    const auto found = co_await collections.next_item(scan);
    if (!found) break;
    if (items.empty()) items.reserve(scan.page.size() + 1);
    items.push_back(decode_stored<Item, Key>(*found));
  }
  co_return items;
}

}  // namespace troupe::detail

namespace troupe {

/// Iterates over a `state_map` or a `state_log`. It holds one page of at most 1,024 items, which ends with
/// the item that reaches 1 MiB. Use it in the handler that created it.
///
///   auto members = members_.scan();
///   while (const auto member = co_await members.next()) use(member->key, member->value);
///
/// A turn may edit and erase items meanwhile. The cursor then yields current values and skips erased items.
/// If the turn puts a key into the rest of a map's range, `next` throws `application_error`, because the scan
/// might never end. The scan of a log ends where the log ended at the first `next`.
template <class Item, class Key>
class [[nodiscard]] state_cursor {
 public:
  /// For internal use.
  state_cursor(detail::collection_context& collections, detail::item_scan scan)
      : collections_(&collections), scan_(std::move(scan)) {}

  /// Yields the next item, or an empty handle at the end.
  task<state_ref<const Item>> next() & {
    const auto found = co_await collections_->next_item(scan_);
    if (!found) co_return {};
    co_return state_ref<const Item>(
        std::shared_ptr<Item>(new Item(detail::decode_stored<Item, Key>(*found))));
  }
  void next() && = delete;  // A loop would start a new scan each time. Store the cursor in a variable.

 private:
  detail::collection_context* collections_;
  detail::item_scan scan_;
};

}  // namespace troupe
