#include "wire/validation.hpp"

#include <array>
#include <cstring>
#include <vector>

#include <capnp/serialize.h>
#include <kj/debug.h>

namespace troupe::wire {

namespace {

using segment_words = std::span<const capnp::word>;

/// Decodes the fields of a Cap'n Proto pointer.
class pointer_word {
 public:
  enum class type : std::uint8_t { structure, list, far, capability };

  explicit pointer_word(const capnp::word& word) { std::memcpy(&bits_, &word, sizeof bits_); }

  bool is_null() const { return bits_ == 0; }
  type kind() const { return static_cast<type>(bits_ & 3); }
  /// The distance in words from the end of the pointer to its object.
  std::int64_t offset() const { return static_cast<std::int32_t>(bits_) >> 2; }

  std::uint64_t data_words() const { return (bits_ >> 32) & 0xffff; }
  std::uint64_t pointer_count() const { return bits_ >> 48; }

  capnp::ElementSize element_size() const { return static_cast<capnp::ElementSize>((bits_ >> 32) & 7); }
  /// The number of elements. For a list of structs, it is instead the number of words, excluding the tag.
  std::uint64_t list_length() const { return bits_ >> 35; }
  /// The number of elements, if this is the tag of a list of structs.
  std::uint64_t tag_length() const { return static_cast<std::uint32_t>(bits_) >> 2; }

  bool is_double_far() const { return (bits_ & 4) != 0; }
  std::uint64_t far_index() const { return static_cast<std::uint32_t>(bits_) >> 3; }
  std::uint64_t far_segment() const { return bits_ >> 32; }

 private:
  std::uint64_t bits_ = 0;
};

/// Traverses a message and subtracts the size of each object from a budget that starts at the message's size.
/// The budget runs out only if objects are referenced more than once. The private member functions return
/// false as soon as they find a defect.
class pointer_walk {
 public:
  explicit pointer_walk(std::span<const segment_words> segments) : segments_(segments) {
    for (const auto segment : segments) words_left_ += segment.size();
    empty_elements_left_ = base_empty_element_budget + words_left_ * sizeof(capnp::word);
  }

  message_defect run(int max_nesting_depth) {
    if (segments_.empty() || segments_[0].empty()) return message_defect::invalid_pointer;
    visit_pointers(segments_[0], 0, 1, max_nesting_depth);
    return defect_;
  }

 private:
  using type = pointer_word::type;
  struct object_location {
    pointer_word pointer;  // Describes the object's type and size.
    segment_words segment;
    std::uint64_t index = 0;
  };

  bool reject(message_defect defect) {
    defect_ = defect;
    return false;
  }

  /// Checks that the object at `index`, which is `words` words long, lies within `segment`. Also subtracts
  /// its size from `words_left_`, to detect pointers that share data. A negative index wraps around and so
  /// fails the bounds check.
  bool claim(segment_words segment, std::uint64_t index, std::uint64_t words) {
    if (index > segment.size() || words > segment.size() - index)
      return reject(message_defect::invalid_pointer);
    if (words > words_left_) return reject(message_defect::aliased);
    words_left_ -= words;
    return true;
  }

  bool claim_empty(std::uint64_t elements) {
    if (elements > empty_elements_left_) return reject(message_defect::empty_elements);
    empty_elements_left_ -= elements;
    return true;
  }

  /// Validates `count` pointers starting at `first`. `depth` is the remaining nesting depth. Pointers at
  /// depth 0 are still checked, because a Cap'n Proto reader can follow them to `Text` and `Data`.
  bool visit_pointers(segment_words segment, std::uint64_t first, std::uint64_t count, int depth) {
    if (depth < 0) return true;
    for (auto index = first; index < first + count; ++index) {
      object_location object{pointer_word(segment[index]), segment};
      if (object.pointer.is_null() || object.pointer.kind() == type::capability) continue;
      object.index = index + 1 + static_cast<std::size_t>(object.pointer.offset());
      if (object.pointer.kind() == type::far && !follow_far(object)) return false;
      if (!visit_object(object, depth)) return false;
    }
    return true;
  }

  /// Replaces a far pointer with the location of the object that it leads to.
  bool follow_far(object_location& object) {
    const auto pointer = object.pointer;
    if (pointer.far_segment() >= segments_.size()) return reject(message_defect::invalid_pointer);
    const auto segment = segments_[pointer.far_segment()];
    const auto index = pointer.far_index();
    if (!claim(segment, index, pointer.is_double_far() ? 2 : 1)) return false;
    const pointer_word pad(segment[index]);
    if (!pointer.is_double_far())
      object = {pad, segment, index + 1 + static_cast<std::size_t>(pad.offset())};
    else if (pad.kind() == type::far && pad.far_segment() < segments_.size())
      object = {pointer_word(segment[index + 1]), segments_[pad.far_segment()], pad.far_index()};
    else
      return reject(message_defect::invalid_pointer);
    return true;
  }

  bool visit_object(const object_location& object, int depth) {
    const auto& [pointer, segment, index] = object;
    if (pointer.kind() == type::list) return visit_list(pointer, segment, index, depth);
    if (pointer.kind() != type::structure) return reject(message_defect::invalid_pointer);
    if (!claim(segment, index, pointer.data_words() + pointer.pointer_count())) return false;
    return pointer.pointer_count() == 0 ||
           visit_pointers(segment, index + pointer.data_words(), pointer.pointer_count(), depth - 1);
  }

  bool visit_list(pointer_word pointer, segment_words segment, std::uint64_t index, int depth) {
    static constexpr std::array<std::uint64_t, 6> element_bits = {0, 1, 8, 16, 32, 64};
    const auto length = pointer.list_length();
    switch (pointer.element_size()) {
      case capnp::ElementSize::VOID:
        return claim_empty(length);
      case capnp::ElementSize::POINTER:
        return claim(segment, index, length) && visit_pointers(segment, index, length, depth - 1);
      case capnp::ElementSize::INLINE_COMPOSITE:
        return claim(segment, index, length + 1) && visit_structs(segment, index, length, depth);
      default:
        return claim(segment, index,
                     (length * element_bits[static_cast<std::size_t>(pointer.element_size())] + 63) / 64);
    }
  }

  bool visit_structs(segment_words segment, std::uint64_t tag_index, std::uint64_t words, int depth) {
    const pointer_word tag(segment[tag_index]);
    const auto stride = tag.data_words() + tag.pointer_count();
    if (tag.kind() != type::structure || stride * tag.tag_length() > words)
      return reject(message_defect::invalid_pointer);
    if (stride == 0) return claim_empty(tag.tag_length());
    if (tag.pointer_count() == 0) return true;
    const auto first = tag_index + 1 + tag.data_words();
    for (std::uint64_t i = 0; i < tag.tag_length(); ++i)
      if (!visit_pointers(segment, first + i * stride, tag.pointer_count(), depth - 1)) return false;
    return true;
  }

  std::span<const segment_words> segments_;
  std::uint64_t words_left_ = 0;
  std::uint64_t empty_elements_left_ = 0;
  message_defect defect_ = message_defect::none;
};

}  // namespace

std::string_view describe(message_defect defect) {
  switch (defect) {
    case message_defect::none:
      return "the message is valid";
    case message_defect::invalid_pointer:
      return "the message contains a pointer that is malformed or out of bounds";
    case message_defect::aliased:
      return "the message expands to more than its size on the wire because several pointers refer to the "
             "same data; give each pointer its own copy of an object";
    case message_defect::empty_elements:
      return "the message has far more zero-sized list elements than bytes; send a count instead of such a "
             "list";
  }
  return "the message is invalid";
}

message_defect validate(std::span<const capnp::word> framed, int max_nesting_depth) {
  if (framed.empty()) return message_defect::invalid_pointer;
  if (const auto segment = only_segment_of(framed))
    return pointer_walk({&*segment, 1}).run(max_nesting_depth);
  std::uint32_t last_segment = 0;
  std::memcpy(&last_segment, framed.data(), sizeof last_segment);
  const auto segments = std::size_t{last_segment} + 1;
  KJ_REQUIRE(segments <= max_segments, "the message has too many segments", segments, max_segments);
  capnp::FlatArrayMessageReader message(kj::arrayPtr(framed.data(), framed.size()));
  std::vector<segment_words> table;
  for (capnp::uint i = 0; i < segments; ++i)
    table.emplace_back(message.getSegment(i).begin(), message.getSegment(i).size());
  return pointer_walk(table).run(max_nesting_depth);
}

}  // namespace troupe::wire
