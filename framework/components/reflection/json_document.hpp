// A compact, read-only JSON document for untrusted input.
//
// A tree of `nlohmann::json` values can take 80 times the size of its text. This class stores the values in
// one flat sequence instead. It takes 16 bytes per value plus the content of the strings, which is at most
// about 8 times the size of the text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include <troupe/result.hpp>

namespace troupe::reflection {

/// The limit on nested arrays and objects. It is higher than Cap'n Proto's default nesting limit of 64,
/// because groups and named unions add levels to the JSON but not to the message.
inline constexpr std::size_t max_json_depth = 256;

/// Immutable after parsing, so it can be read from any thread.
class json_document {
 public:
  enum class kind : std::uint8_t { null, boolean, negative, natural, real, string, array, object };

  /// A view of one value. The document must not be moved or destroyed while the view is in use.
  class value {
   public:
    kind type() const { return entry().type; }
    bool is_string() const { return type() == kind::string; }
    bool is_array() const { return type() == kind::array; }
    bool is_object() const { return type() == kind::object; }
    bool is_number() const {
      return type() == kind::negative || type() == kind::natural || type() == kind::real;
    }

    // Each of these accessors may be called only if `type()` is the `kind` of the same name.
    bool boolean() const { return entry().payload != 0; }
    std::int64_t negative() const { return static_cast<std::int64_t>(entry().payload); }
    std::uint64_t natural() const { return entry().payload; }
    /// Returns a number of any kind as a `double`.
    double real() const;
    /// Returns the text of a JSON string. The viewed characters are followed by a null terminator.
    std::string_view string() const { return {document_->strings_.data() + entry().payload, entry().size}; }

    /// Returns the number of children. An object's children are its keys and values, in alternating order.
    std::uint32_t size() const { return entry().size; }
    value first_child() const { return {document_, index_ + 1}; }
    value next_sibling() const;

   private:
    friend json_document;
    value(const json_document* document, std::size_t index) : document_(document), index_(index) {}
    struct stored_value {
      kind type;
      std::uint32_t size;  // The length of a string, or a container's number of children.
      /// For a number or boolean, its bits. For a string, its offset in `strings_`. For an array or object,
      /// the index in `entries_` just past its last descendant.
      std::uint64_t payload;
    };
    const stored_value& entry() const { return document_->entries_[index_]; }

    const json_document* document_;
    std::size_t index_;
  };

  /// Fails with `invalid_argument` if `text` is not valid JSON, is nested deeper than `max_json_depth`, or is
  /// 4 GiB or larger.
  static result<json_document> parse(std::string_view text);

  value root() const { return {this, 0}; }

 private:
  class builder;

  std::deque<value::stored_value> entries_;  // In document order.
  std::string strings_;
};

}  // namespace troupe::reflection
