// JSON to the parameters of a method, and its results to JSON, by the schema alone.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include <capnp/dynamic.h>

#include <troupe/base/result.hpp>
#include <troupe/reflection/interface_view.hpp>

namespace troupe::reflection {

/// Gives the content of a file that a text names. For a person's command line: nobody else's JSON may name
/// files.
using file_reader = std::function<result<std::string>(const std::string& path)>;

/// Fills the parameters by Cap'n Proto's JSON rules: an integer may be a text, as 64 bits are more than most
/// programs' JSON numbers hold (this one reads both exactly); Data is a list of bytes, base64, or "@PATH"
/// where there is a reader of files; an enum is a name, or a number; of a union one member is said. Errors:
/// invalid_argument, naming the field and showing the parameters; `params` is half filled then.
/// The text may be untrusted: it is rejected if it is nested deeper than 64 levels, or if its structs would
/// take more than 8 MiB plus 16 times its size.
result<void> fill_params(const method_view& called, std::string_view text,
                         capnp::DynamicStruct::Builder params, const file_reader& files = {});

/// An item of a stream that the method takes (method_view::param_item_type), the same way.
result<void> fill_item(std::string_view text, capnp::Type type, capnp::AnyPointer::Builder item,
                       const file_reader& files = {});

/// By the same rules. Errors: data_loss for what JSON cannot say, and if the text would exceed 32 MiB plus 32
/// times the size of the message.
/// `bytes_max` also limits the memory of the conversion: the text, and 8 bytes for each element of a list
/// that may need line breaks. It is raised to 1.5 times the size of the message, so that plain Text and Data
/// always fit. Exceeding it is data_loss as well.
result<std::string> to_json_text(capnp::DynamicStruct::Reader results,
                                 std::optional<std::size_t> bytes_max = std::nullopt);
/// An item of a stream, in one line.
result<std::string> to_json_line(capnp::AnyPointer::Reader item, capnp::Type type,
                                 std::optional<std::size_t> bytes_max = std::nullopt);

}  // namespace troupe::reflection
