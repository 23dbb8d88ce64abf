// The names of a virtual actor's entries in the store. The first byte of a name specifies what the entry
// holds. The structs are those of idl/troupe/stored.capnp, and numbers have 8 bytes in big-endian order.
//
// Messages without a delay arrive as entries of the service "SERVICE/inbox", whose due time is their number.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include <troupe/detail/api/collection.hpp>
#include <troupe/store.hpp>

namespace troupe::virtual_actors {

enum class entry_kind : char {
  call = 'c',             // caller: a Caller; caller and sequence number: a LoggedCall
  dead_letter = 'd',      // message id and number: a Message
  hold = 'h',             // sender: the number after which the sender's messages wait
  keyed_call = 'k',       // hash of the idempotency key: a LoggedCall
  message = 'm',          // message id and number: a Message that is in the inbox, is delayed or is retried
  reminder = 'r',         // name: a Reminder
  usage = 'u',            // account: the bytes of results that are stored for it
  item = 'v',             // collection (2 bytes), generation (a length and digits), key: the user's struct
  waiting_message = 'w',  // sender and number: a Message that waits behind one that has failed
  cleanup = 'x',          // empty; it is due when the head row has work to do
};

/// Two due times that never come. They keep these entries in the index through which operators list them.
inline constexpr std::uint64_t dead_letter_due = storage::entry::max_due, waiting_due = dead_letter_due - 1;
/// No due time from this one on ever comes. A hold has this time plus the number of the message that failed.
inline constexpr std::uint64_t held_due = std::uint64_t{1} << 62;

inline constexpr std::string_view inbox_suffix = "/inbox";

/// REQUIRES: `name` is not empty.
inline entry_kind kind_of_entry(std::string_view name) { return static_cast<entry_kind>(name.front()); }
inline std::string entry_name(entry_kind kind, std::string_view rest = {}) {
  return static_cast<char>(kind) + std::string(rest);
}
inline std::string collection_prefix(detail::collection_id collection) {
  return {static_cast<char>(entry_kind::item), static_cast<char>(collection >> 8),
          static_cast<char>(collection)};
}
inline std::string key_of_item(const std::string& name) {
  constexpr std::size_t fixed_bytes = 4;
  if (name.size() < fixed_bytes) return {};
  return name.substr(std::min(name.size(), fixed_bytes + static_cast<unsigned char>(name[fixed_bytes - 1])));
}
inline std::string encode_number(std::uint64_t number) { return detail::encode_key(number); }
inline std::uint64_t decode_number(std::string_view bytes) {
  return detail::decode_key<std::uint64_t>(bytes);
}

/// The names from `first` up to, but not including, `end`.
struct name_range {
  std::string first, end;

  static name_range only(const std::string& name) { return {name, name + '\0'}; }
  /// REQUIRES: `prefix` starts with an `entry_kind`.
  static name_range starting_with(const std::string& prefix);
  bool contains(std::string_view name) const { return first <= name && name < end; }
  storage::entry_query query(std::uint32_t limit) const {
    return {.range = {.first = first, .end = end}, .limit = limit};
  }
};

/// Fails with `data_loss` if `stored` is corrupt.
result<void> check_entry(const storage::entry& stored);

}  // namespace troupe::virtual_actors
