// Reads and writes the few small protobuf messages that gRPC's standard services use, without generated code.
//
// Generated classes would register the names of gRPC's .proto files with libprotobuf, which aborts a program
// that has a second copy of one, such as an application's own or that of gRPC's reflection library.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "proto_layout/protobuf_record.hpp"

namespace troupe::protobuf {

/// The fields of a message, which may be untrusted, and must outlive this object. A malformed message has
/// none.
class wire_fields {
 public:
  explicit wire_fields(std::string_view message) {
    try {
      while (!message.empty()) records_.push_back(proto_layout::take_record(message, 1));
    } catch (const kj::Exception&) {
      records_.clear();
    }
  }

  const std::vector<proto_layout::protobuf_record>& records() const { return records_; }
  /// Returns the values of a field that holds strings, bytes or messages.
  std::vector<std::string> strings(int number) const {
    return payloads(number, proto_layout::wire_type::delimited);
  }

  // These return the last value of a field, or else protobuf's default.
  std::string string(int number) const { return last(number, proto_layout::wire_type::delimited); }
  std::uint64_t integer(int number) const {
    const auto payload = last(number, proto_layout::wire_type::varint);
    std::string_view input = payload;
    return input.empty() ? 0 : proto_layout::take_varint(input);
  }
  double real(int number) const {
    double value = 0;
    last(number, proto_layout::wire_type::fixed64).copy(reinterpret_cast<char*>(&value), sizeof value);
    return value;
  }

 private:
  std::vector<std::string> payloads(int number, proto_layout::wire_type type) const {
    std::vector<std::string> values;
    for (const auto& record : records_)
      if (static_cast<int>(record.number) == number && record.type == type)
        values.emplace_back(record.payload);
    return values;
  }
  std::string last(int number, proto_layout::wire_type type) const {
    const auto values = payloads(number, type);
    return values.empty() ? "" : values.back();
  }

  std::vector<proto_layout::protobuf_record> records_;
};

// These return a message with one field. To set several fields, concatenate their messages. REQUIRES:
// `number` is below 16.
inline std::string message_with_integer(int number, std::uint64_t value) {
  std::string message{static_cast<char>(number << 3)};
  proto_layout::append_varint(message, value);
  return message;
}
inline std::string message_with_string(int number, const std::string& value) {
  std::string message{static_cast<char>(number << 3 | static_cast<int>(proto_layout::wire_type::delimited))};
  proto_layout::append_varint(message, value.size());
  return message + value;
}

}  // namespace troupe::protobuf
