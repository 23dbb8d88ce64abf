// Reads and writes the few small protobuf messages that gRPC's standard services use, without generated code.
//
// Generated classes would register the names of gRPC's .proto files with libprotobuf, which aborts a program
// that has a second copy of one, such as an application's own or that of gRPC's reflection library.
#pragma once

#include <bit>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <google/protobuf/unknown_field_set.h>

namespace troupe::protobuf {

/// The fields of a message, which may be untrusted. A malformed message has none.
class wire_fields {
 public:
  explicit wire_fields(std::string_view message) {
    is_valid_ = fields_.ParseFromArray(message.data(), static_cast<int>(message.size()));
    if (!is_valid_) fields_.Clear();
  }

  bool is_valid() const { return is_valid_; }

  /// Returns the values of a field that holds strings, bytes or messages.
  std::vector<std::string> strings(int number) const {
    std::vector<std::string> values;
    for (int i = 0; i < fields_.field_count(); ++i)
      if (has(i, number, field::TYPE_LENGTH_DELIMITED))
        values.emplace_back(fields_.field(i).length_delimited());
    return values;
  }
  // These return the last value of a field, or else protobuf's default.
  std::string string(int number) const {
    auto values = strings(number);
    return values.empty() ? std::string() : std::move(values.back());
  }
  std::uint64_t integer(int number) const {
    const auto* const found = find_last(number, field::TYPE_VARINT);
    return found != nullptr ? found->varint() : 0;
  }
  double real(int number) const {
    const auto* const found = find_last(number, field::TYPE_FIXED64);
    return found != nullptr ? std::bit_cast<double>(found->fixed64()) : 0;
  }

 private:
  using field = google::protobuf::UnknownField;

  bool has(int index, int number, field::Type type) const {
    return fields_.field(index).number() == number && fields_.field(index).type() == type;
  }
  const field* find_last(int number, field::Type type) const {
    for (int i = fields_.field_count() - 1; i >= 0; --i)
      if (has(i, number, type)) return &fields_.field(i);
    return nullptr;
  }

  google::protobuf::UnknownFieldSet fields_;
  bool is_valid_ = false;
};

/// Returns a message in which only the string field `number` is set.
inline std::string message_with_string(int number, const std::string& value) {
  google::protobuf::UnknownFieldSet fields;
  fields.AddLengthDelimited(number, value);
  std::string message;
  fields.SerializeToString(&message);
  return message;
}

}  // namespace troupe::protobuf
