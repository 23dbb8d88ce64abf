// A parsed JSON text in a compact, read-only form, for untrusted input.
//
// A tree of nlohmann::json values can take 80 times the size of its text. This form takes 16 bytes per value
// plus the content of the strings, which is at most about 8 times the size of the text.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include <troupe/base/result.hpp>

namespace troupe::reflection {

/// The limit on nested arrays and objects. It equals Cap'n Proto's default nesting limit.
inline constexpr std::size_t json_depth_max = 64;

/// Immutable after parsing, so it can be read from any thread.
class json_document {
 public:
  enum class kind : std::uint8_t { null, boolean, negative, natural, real, string, array, object };

  /// Refers to its document, which must not be moved or destroyed meanwhile.
  class value {
   public:
    kind type() const { return entry().type; }
    bool is_string() const { return type() == kind::string; }
    bool is_array() const { return type() == kind::array; }
    bool is_object() const { return type() == kind::object; }
    bool is_number() const {
      return type() == kind::negative || type() == kind::natural || type() == kind::real;
    }

    // Each accessor requires the matching kind.
    bool boolean() const { return entry().payload != 0; }
    std::int64_t negative() const { return static_cast<std::int64_t>(entry().payload); }
    std::uint64_t natural() const { return entry().payload; }
    /// Accepts any number.
    double real() const;
    /// A zero byte follows the text.
    std::string_view string() const { return {document_->strings_.data() + entry().payload, entry().size}; }

    /// The number of children: the elements of an array, or the keys and values of an object in turn.
    std::uint32_t size() const { return entry().size; }
    value first_child() const { return {document_, index_ + 1}; }
    value next_sibling() const;

   private:
    friend json_document;
    value(const json_document* document, std::size_t index) : document_(document), index_(index) {}
    struct stored {
      kind type;
      std::uint32_t size;  // bytes of a string, or children of a container
      /// The bits of a scalar, the offset of a string, or the index that follows a container's content.
      std::uint64_t payload;
    };
    const stored& entry() const { return document_->entries_[index_]; }

    const json_document* document_;
    std::size_t index_;
  };

  /// Errors: invalid_argument, if the text is not JSON, is nested deeper than json_depth_max, or has 4 GiB or
  /// more.
  static result<json_document> parse(std::string_view text);

  value root() const { return {this, 0}; }

 private:
  class builder;

  std::deque<value::stored> entries_;  // in the order of the text
  std::string strings_;
};

}  // namespace troupe::reflection
